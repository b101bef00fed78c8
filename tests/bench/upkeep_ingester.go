package main

import (
	"fmt"
	"net/http"
	"path/filepath"
	"sync/atomic"
	"syscall"
	"time"
)

// A modelIngester runs once for each flush, which its stop causes. Only the stops count. They wait some seconds for other
// members, so those of several ingesters overlap.
type modelIngester struct {
	*server
	group      int
	isStopping atomic.Bool
	flushCPU   time.Duration
}

func (in *installation) newIngester(number, group int) *modelIngester {
	name := fmt.Sprint("ingester-", number)
	m := &modelIngester{group: group, server: in.processes([]string{writerRoles}, "-ingester.lifecycler.ID="+name, "-pyroscopedb.data-path="+filepath.Join(in.dir, name))}
	var uncounted usageMeter
	in.bucket.serveThrough(m.server, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if m.isStopping.Load() {
			in.bucket.ServeHTTP(w, r)
		} else {
			in.bucket.answer(w, r, &uncounted)
		}
	}))
	return m
}

// beginFlush gives the next block one profile of each of some services.
func (m *modelIngester) beginFlush(services []int, at time.Time) {
	m.awaitFlush()
	var uploads []upload
	for _, service := range services {
		uploads = append(uploads, modelProfile(m.bench.seed, modelServiceName(service), m.group, at))
	}
	m.start(withoutCompaction)
	m.mustPush(uploads...)
	m.client.http.CloseIdleConnections()

	p := m.processes[0]
	m.isStopping.Store(true)
	m.flushCPU -= p.cpu()
	check(p.child.Process.Signal(syscall.SIGTERM))
}

func (m *modelIngester) awaitFlush() {
	if !m.isStopping.Load() {
		return
	}
	p := m.processes[0]
	if !poll(m.bench.clock, 10*time.Minute, 10*time.Millisecond, p.hasExited) || !p.child.ProcessState.Success() {
		abortf("an ingester does not stop cleanly, see %s.log", p.name)
	}
	m.flushCPU += p.cpu()
	m.processes = nil
	m.isStopping.Store(false)
}
