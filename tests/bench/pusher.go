package main

import (
	"iter"
	"net/http"
	"slices"
	"sync"
	"time"
)

// A series is a stream of pushed profiles.
type series struct {
	name, service, pod string
	labels             []byte // the fields of a RawProfileSeries
}

// newSeries takes names and values in turn.
func newSeries(labels ...string) *series {
	s := &series{}
	for pair := range slices.Chunk(labels, 2) {
		switch pair[0] {
		case "__name__":
			s.name = pair[1]
		case "service_name":
			s.service = pair[1]
		case "pod":
			s.pod = pair[1]
		}
		s.labels = putBytes(s.labels, 1, putBytes(putBytes(nil, 1, pair[0]), 2, pair[1]))
	}
	return s
}

// An upload is one profile of a request.
type upload struct {
	series  *series
	pprof   *pprof
	at      time.Time
	mapping *mapping // if the pprof has none
	watch   watch
}

// push sends one request and records the result. A refusal is not repeated. The latency counts from the time at
// which the request was due, if it has one, so that a slow server cannot hide its queue by delaying the generator.
func (s *server) push(due time.Time, uploads ...upload) {
	request, records := pushRequest(uploads)
	if due.IsZero() {
		due = s.bench.clock.now()
	}
	_, err := s.send("distributor", "/push.v1.PusherService/Push", typeProto, request)
	s.ledger.add(records, len(request), s.bench.clock.now().Sub(due), err)
}

func pushRequest(uploads []upload) (request []byte, records []record) {
	for _, u := range uploads {
		request = putSeries(request, u.series.labels, u.pprof.gzip(u.at, u.mapping))
		records = append(records, record{series: u.series, timeMS: u.at.UnixMilli(), types: u.pprof.types, cpuNanos: u.pprof.cpuNanos, watch: u.watch})
	}
	return request, records
}

// mustPush records the profiles of one request, and aborts the run unless the server accepts it in the end.
func (s *server) mustPush(uploads ...upload) {
	request, records := pushRequest(uploads)
	check(s.pushPatiently(request))
	s.ledger.add(records, len(request), 0, nil)
}

// pushPatiently repeats a request that a busy server refuses. Its profiles count once.
func (s *server) pushPatiently(request []byte) (err error) {
	poll(s.bench.clock, 5*time.Minute, time.Second, func() bool {
		var r response
		r, err = s.send("distributor", "/push.v1.PusherService/Push", typeProto, request)
		return r.status != http.StatusServiceUnavailable
	})
	return err
}

// putSeries appends a RawProfileSeries with one RawSample to a PushRequest. It copies the profile only once.
func putSeries(request, labels, profile []byte) []byte {
	inner := putLength(nil, 1, len(profile))
	outer := putLength(nil, 2, len(inner)+len(profile))
	length := len(labels) + len(outer) + len(inner) + len(profile)
	request = putLength(slices.Grow(request, length+8), 1, length)
	return append(append(append(append(request, labels...), outer...), inner...), profile...)
}

// checkAccepted aborts a run whose figures would describe an empty server.
func (s *server) checkAccepted() {
	if t := s.ledger.totals(); t.profiles == 0 {
		abortf("%v has accepted nothing: %v", s, t)
	}
}

func (s *server) checkAllAccepted() {
	if t := s.ledger.totals(); t.refused > 0 {
		abortf("%v has refused pushes: %v", s, t)
	}
}

// parallel calls work for each job, in order, with a bounded number of goroutines.
func parallel[T any](workers int, jobs iter.Seq[T], work func(T)) {
	var running sync.WaitGroup
	queue := make(chan T)
	for range workers {
		running.Go(func() {
			for job := range queue {
				work(job)
			}
		})
	}
	for job := range jobs {
		queue <- job
	}
	close(queue)
	running.Wait()
}

// A schedule spreads requests evenly over time.
type schedule struct {
	begin     time.Time
	perSecond float64 // 0 is as fast as the server answers
}

// due returns the zero time if there is no rate.
func (s schedule) due(i int) time.Time {
	if s.perSecond <= 0 {
		return time.Time{}
	}
	return s.begin.Add(time.Duration(float64(i) / s.perSecond * 1e9))
}

// paced yields the numbers below n, each when it is due.
func (s schedule) paced(c clock, n int) iter.Seq[int] {
	return func(yield func(int) bool) {
		for i := range n {
			if s.perSecond > 0 {
				sleepUntil(c, s.due(i))
			}
			if !yield(i) {
				return
			}
		}
	}
}

// upTo yields the numbers below n.
func upTo(n int) iter.Seq[int] { return schedule{}.paced(nil, n) }
