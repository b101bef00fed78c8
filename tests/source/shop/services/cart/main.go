// Writes a CPU profile of one second to the file that its argument names.
package main

import (
	"fmt"
	"os"
	"runtime/pprof"
	"time"

	"example.org/cart/price"
)

func main() {
	file, err := os.Create(os.Args[1])
	if err != nil {
		panic(err)
	}
	if err := pprof.StartCPUProfile(file); err != nil {
		panic(err)
	}
	defer pprof.StopCPUProfile()
	sum := 0
	for start := time.Now(); time.Since(start) < time.Second; {
		sum += price.Total(100_000)
	}
	fmt.Println(sum)
}
