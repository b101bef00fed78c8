// A service that profiles itself until its input is closed. The arguments are the server, the version and the pod.
// Version 2 is slower in encode.
package main

import (
	"io"
	"os"
	"time"

	"github.com/grafana/pyroscope-go"
)

var sum int

//go:noinline
func spin(rounds int) {
	for i := 0; i < rounds; i++ {
		sum += i % 7
	}
}

//go:noinline
func parse() { spin(1_000_000) }

//go:noinline
func query() { spin(2_000_000) }

//go:noinline
func encode(version string) {
	if version == "2" {
		spin(2_500_000)
	}
	spin(500_000)
}

func main() {
	version := os.Args[2]
	profiler, err := pyroscope.Start(pyroscope.Config{
		ApplicationName: "deployed.go",
		ServerAddress:   os.Args[1],
		Tags:            map[string]string{"version": version, "pod": os.Args[3]},
		ProfileTypes:    []pyroscope.ProfileType{pyroscope.ProfileCPU},
	})
	if err != nil {
		panic(err)
	}
	defer profiler.Stop()
	go func() {
		for range time.Tick(100 * time.Millisecond) {
			parse()
			query()
			encode(version)
		}
	}()
	_, _ = io.Copy(io.Discard, os.Stdin)
}
