// Serves net/http/pprof, and pushes its memory profiles with the SDK, too. Each line of its input makes it allocate that many MiB,
// of which it keeps a quarter.
package main

import (
	"bufio"
	"log"
	"net/http"
	_ "net/http/pprof"
	"os"
	"runtime"
	"strconv"
	"sync"
	"time"

	"github.com/grafana/pyroscope-go"
)

var (
	kept    [][]byte
	garbage []byte
)

//go:noinline
func allocateForFlamestore(mebibytes int) {
	for i := 0; i < mebibytes*16; i++ {
		garbage = make([]byte, 64<<10)
		if i%4 == 0 {
			kept = append(kept, garbage)
		}
	}
	runtime.GC()
	runtime.GC()
}

func contendForFlamestore() {
	var mutex sync.Mutex
	mutex.Lock()
	time.AfterFunc(20*time.Millisecond, mutex.Unlock)
	for until := time.Now().Add(10 * time.Millisecond); time.Now().Before(until); {
	}
	mutex.Lock()
}

func main() {
	// Every large allocation is sampled, so that the test knows when all have arrived.
	runtime.MemProfileRate = 4096
	runtime.SetMutexProfileFraction(1)
	runtime.SetBlockProfileRate(1)
	_, err := pyroscope.Start(pyroscope.Config{
		ApplicationName: "sdk",
		ServerAddress:   os.Args[1],
		UploadRate:      time.Second,
		ProfileTypes: []pyroscope.ProfileType{
			pyroscope.ProfileAllocObjects, pyroscope.ProfileAllocSpace,
			pyroscope.ProfileInuseObjects, pyroscope.ProfileInuseSpace,
		},
	})
	if err != nil {
		log.Fatal(err)
	}
	go func() { log.Fatal(http.ListenAndServe(os.Args[2], nil)) }()
	go func() {
		for {
			contendForFlamestore()
		}
	}()
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		mebibytes, _ := strconv.Atoi(lines.Text())
		allocateForFlamestore(mebibytes)
	}
}
