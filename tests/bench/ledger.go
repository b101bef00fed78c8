package main

import (
	"fmt"
	"sync"
	"time"
)

// A record describes a pushed profile. Answers are checked against records.
type record struct {
	series *series
	timeMS int64
	types  int
	// failed means that the push was not acknowledged. The server may have stored it anyway, as after a timeout.
	failed   bool
	cpuNanos int64
	watch
}

// A watch has the parts of a profile's CPU time that filters select.
type watch struct {
	inFunction int64
	span       uint64 // one of its spans
	inSpan     int64
}

// A ledger has everything that was pushed to a server.
type ledger struct {
	mutex sync.Mutex
	all   []record
	sums  totals
}

type totals struct {
	profiles, refused int
	sentBytes         int
	lastRefusal       error
	latencies         latencies // of requests
}

func (l *ledger) add(records []record, sentBytes int, latency time.Duration, err error) {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	for _, r := range records {
		r.failed = err != nil
		l.all = append(l.all, r)
	}
	l.sums.latencies = append(l.sums.latencies, milliseconds(latency))
	if err != nil {
		l.sums.refused, l.sums.lastRefusal = l.sums.refused+len(records), err
	} else {
		l.sums.profiles, l.sums.sentBytes = l.sums.profiles+len(records), l.sums.sentBytes+sentBytes
	}
}

// records returns a list that later pushes do not change.
func (l *ledger) records() []record {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	return l.all[:len(l.all):len(l.all)]
}

func (l *ledger) totals() totals {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	return l.sums
}

func (t totals) String() string {
	text := fmt.Sprintf("%d profiles of %d bytes, %d refused", t.profiles, t.sentBytes/max(t.profiles, 1), t.refused)
	if t.lastRefusal != nil {
		text += fmt.Sprintf(" (%v)", t.lastRefusal)
	}
	return text
}
