package main

import (
	"io"
	"net/http"
	"os"
	"sync"
	"time"
)

// The journal sleeps for the times that a disk would take.
const (
	writeTime = 2 * time.Millisecond
	flushTime = 80 * time.Millisecond
)

type journal struct{ mutex sync.Mutex }

var orders journal

func (j *journal) append() {
	j.mutex.Lock()
	defer j.mutex.Unlock()
	time.Sleep(writeTime)
	if fault == "lock" {
		time.Sleep(flushTime)
	}
}

func quoteShipping() []byte {
	answer, err := http.DefaultClient.Get(os.Getenv("CARRIER_URL"))
	check(err)
	defer answer.Body.Close()
	quote, err := io.ReadAll(answer.Body)
	check(err)
	return quote
}
