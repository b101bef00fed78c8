package main

import (
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"time"
)

const (
	// idlePause is longer than two upload intervals of most SDKs, so some intervals have no request.
	idlePause    = 35 * time.Second
	jobLength    = 10 * time.Second
	restartPause = 20 * time.Second
	workerCount  = 3
)

// A situation starts the processes of a service, and sends them requests until the end.
type situation struct {
	name       string
	withMemory bool
	play       func(w *webService, end time.Time)
}

var situations = []situation{
	{name: "steady", play: func(w *webService, end time.Time) {
		w.start(1)
		w.load(w.cores, end)
	}},
	{name: "idle", play: func(w *webService, end time.Time) {
		w.start(1)
		w.repeat(idlePause, end, w.request)
	}},
	{name: "job", play: func(w *webService, end time.Time) {
		w.start(1)
		w.repeat(time.Minute, end, func() { w.load(2*w.cores, w.clock.now().Add(jobLength)) })
	}},
	{name: "workers", withMemory: true, play: func(w *webService, end time.Time) {
		w.start(workerCount)
		w.load(w.cores/2, end)
	}},
	{name: "restart", play: func(w *webService, end time.Time) {
		// The restart is not at the end of an upload interval.
		restart := end.Add(-end.Sub(w.clock.now()) * 9 / 16)
		w.start(1)
		w.load(w.cores/3, restart)
		w.stop()
		w.clock.sleep(restartPause)
		w.start(1)
		w.load(w.cores/3, end)
	}},
}

// A webService is a runtime in a situation.
type webService struct {
	measuredService
	runtime   webRuntime
	situation situation
	cores     float64
	env       []string
	// readingInterval is the time between two readings of the CPU time.
	readingInterval time.Duration

	server         *server
	clock          clock
	client         client
	appDir, logDir string

	running, stopped []*webApp
	requests         int
}

func (w *webService) file(suffix string) string { return filepath.Join(w.logDir, w.Service+suffix) }

// report fails the run for an error in a goroutine of the service.
func (w *webService) report(err error) {
	if err != nil {
		w.server.bench.fail("ERROR %s: %v", w.Service, err)
	}
}

func (w *webService) start(workers int) {
	if w.runtime.forksWorkers {
		w.running = append(w.running, w.startApp(workers))
		return
	}
	for range workers {
		w.running = append(w.running, w.startApp(1))
	}
}

func (w *webService) stop() {
	for _, a := range w.running {
		a.stop()
	}
	w.running, w.stopped = nil, append(w.stopped, w.running...)
}

// request asks the processes in turn, for a page of HTML or for JSON.
func (w *webService) request() {
	w.requests++
	a, path := w.running[w.requests%len(w.running)], []string{"/products/", "/api/products/"}[w.requests%2]
	must(w.client.get(fmt.Sprint(a.main.url, path, w.requests%100)))
}

// load paces requests by their CPU time, so that each runtime uses about the same cores on each machine.
func (w *webService) load(cores float64, end time.Time) {
	cpu := func() (total time.Duration) {
		for _, a := range w.running {
			total += a.cpu()
		}
		return total
	}
	for before := cpu(); w.clock.now().Before(end); {
		begin := w.clock.now()
		w.request()
		after := cpu()
		// The pauses vary, so that requests do not keep step with a sampler. They have a limit, so that requests
		// go on while a JVM compiles.
		pause := time.Duration(float64(after-before) / cores * (0.5 + rand.Float64()))
		sleepUntil(w.clock, begin.Add(min(pause, time.Second)))
		before = after
	}
}

// repeat does the work in the middle of each period.
func (w *webService) repeat(period time.Duration, end time.Time, work func()) {
	for next := w.clock.now().Add(period / 2); next.Before(end); next = next.Add(period) {
		sleepUntil(w.clock, next)
		work()
	}
	sleepUntil(w.clock, end)
}
