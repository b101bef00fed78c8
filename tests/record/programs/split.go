// See split.cpp.
package main

import (
	"fmt"
	"os"
	"strconv"
	"syscall"
)

var sink, steps int

func cpuNanos() int64 {
	var usage syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &usage)
	return usage.Utime.Nano() + usage.Stime.Nano()
}

func spin(tenths int64) {
	for end := cpuNanos() + tenths*7_300_000; cpuNanos() < end; steps++ {
		for i := 0; i < 200_000; i++ {
			sink += i
		}
	}
}

func half()  { spin(5) }
func third() { spin(3) }
func fifth() { spin(2) }

func main() {
	fmt.Println("started")
	seconds, _ := strconv.ParseFloat(os.Args[1], 64)
	for float64(cpuNanos()) < seconds*1e9 {
		half()
		third()
		fifth()
	}
	fmt.Println(cpuNanos())
	fmt.Println(steps)
}
