// The workload of the recipes for Go: a client waits for a server that computes in a span.
package main

import (
	"log"
	"net/http"
	"net/http/httptest"
	"os"
	"runtime"
	"syscall"
	"time"

	otelpyroscope "github.com/grafana/otel-profiling-go"
	"github.com/grafana/pyroscope-go"
	"go.opentelemetry.io/otel"
	"go.opentelemetry.io/otel/sdk/trace"
)

var price int

func must(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func cpuTime() time.Duration {
	var usage syscall.Rusage
	must(syscall.Getrusage(syscall.RUSAGE_SELF, &usage))
	return time.Duration(usage.Utime.Nano())
}

func computePrice(_ http.ResponseWriter, request *http.Request) {
	_, span := otel.Tracer("shop").Start(request.Context(), "GET /price")
	defer span.End()
	for until := cpuTime() + time.Second; cpuTime() < until; {
		for i := range 1_000_000 {
			price += i % 7
		}
	}
}

func fetchPrice(url string) {
	response, err := http.DefaultClient.Get(url)
	must(err)
	must(response.Body.Close())
}

func main() {
	runtime.SetBlockProfileRate(1_000_000)
	profiler, err := pyroscope.Start(pyroscope.Config{
		ApplicationName: "checkout",
		ServerAddress:   os.Args[1],
		Tags:            map[string]string{"version": os.Getenv("APP_VERSION")},
		ProfileTypes: []pyroscope.ProfileType{
			pyroscope.ProfileCPU, pyroscope.ProfileBlockCount, pyroscope.ProfileBlockDuration,
		},
	})
	must(err)
	provider := trace.NewTracerProvider()
	otel.SetTracerProvider(otelpyroscope.NewTracerProvider(provider))

	server := httptest.NewServer(http.HandlerFunc(computePrice))
	defer server.Close()
	fetchPrice(server.URL)
	profiler.Flush(true)
	must(profiler.Stop())
}
