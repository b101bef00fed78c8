module example.com/shop

go 1.25.0

require (
	github.com/go-chi/chi/v5 v5.5.0
	github.com/grafana/pyroscope-go v1.4.3
	github.com/yuin/goldmark v1.8.8
)

require (
	github.com/grafana/pyroscope-go/godeltaprof v0.1.11 // indirect
	github.com/klauspost/compress v1.18.7 // indirect
)
