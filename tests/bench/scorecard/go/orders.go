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

const paymentTime = 200 * time.Millisecond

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

// reserveStock has the only connection of the pool. With its fault, it keeps it during the payment.
func reserveStock(id int) {
	transaction, err := database.Begin()
	check(err)
	_, err = transaction.Exec("UPDATE stock SET count = count + 1 WHERE id = ?", id)
	check(err)
	if fault == "pool" {
		time.Sleep(paymentTime)
	}
	check(transaction.Commit())
	if fault != "pool" {
		time.Sleep(paymentTime)
	}
}

func quoteShipping() []byte { return readQuote(http.DefaultClient.Get(os.Getenv("CARRIER_URL"))) }

func quoteDuty() []byte { return readQuote(http.DefaultClient.Get(os.Getenv("CARRIER_URL") + "/duty")) }

func readQuote(answer *http.Response, err error) []byte {
	check(err)
	defer answer.Body.Close()
	quote, err := io.ReadAll(answer.Body)
	check(err)
	return quote
}
