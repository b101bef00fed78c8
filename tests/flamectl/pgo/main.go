// This program writes its CPU profile to the file in its argument.
package main

import (
	"log"
	"os"
	"runtime/pprof"
	"syscall"
	"time"

	"flamestore.test/pgo/work"
)

func cpuTime() time.Duration {
	var usage syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &usage); err != nil {
		log.Fatal(err)
	}
	return time.Duration(usage.Utime.Nano())
}

func main() {
	file, err := os.Create(os.Args[1])
	if err != nil {
		log.Fatal(err)
	}
	if err := pprof.StartCPUProfile(file); err != nil {
		log.Fatal(err)
	}
	defer pprof.StopCPUProfile()
	for cpuTime() < 500*time.Millisecond {
		work.Run(1_000_000)
	}
}
