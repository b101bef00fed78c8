// This program writes its CPU profile to the file in its argument. It has inlined calls, and direct and mutual recursion.
package main

import (
	"log"
	"os"
	"runtime/pprof"
	"sort"
	"syscall"
	"time"
)

var sink uint64

func mix(x uint64) uint64 {
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return x ^ x>>31
}

func descend(depth int, x uint64) uint64 {
	for range 200 {
		x = mix(x)
	}
	if depth == 0 {
		return x
	}
	x = descend(depth-1, x)
	return descend(depth-1, mix(x))
}

func even(n int) uint64 {
	if n == 0 {
		return descend(10, 1)
	}
	return odd(n-1) + 1
}

func odd(n int) uint64 {
	return even(n-1) + 1
}

func sorted() uint64 {
	numbers := make(sort.IntSlice, 10_000)
	for i := range numbers {
		numbers[i] = int(mix(uint64(i)))
	}
	sort.Sort(numbers)
	return uint64(numbers[0])
}

// repeat calls work for half a second of CPU time.
func repeat(work func() uint64) {
	used := func() time.Duration {
		var usage syscall.Rusage
		if err := syscall.Getrusage(syscall.RUSAGE_SELF, &usage); err != nil {
			log.Fatal(err)
		}
		return time.Duration(usage.Utime.Nano())
	}
	for end := used() + 500*time.Millisecond; used() < end; {
		sink += work()
	}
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
	repeat(func() uint64 { return even(6) })
	repeat(sorted)
}
