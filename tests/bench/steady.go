package main

import (
	"flag"
	"sync"
	"time"
)

const (
	queryInterval = 10 * time.Second
	// steadyConnections bounds the pushes in progress. Further ones wait, which counts as their latency.
	steadyConnections = 256
)

// The kinds of queries of a steady run. The first page is the sum of its requests.
var steadyQueries = []string{"request of the first page", "first page", "flame graph"}

// steady pushes the shape wide, or the real fleet, in real time.
type steady struct {
	*shape
	server   *server
	pool     pool
	fleet    *realFleet // draws each profile, in place of the pool
	senders  []sender   // in the order in which they push within an interval
	plan     schedule
	duration time.Duration
	progress watermark

	mutex   sync.Mutex
	queries map[string]latencies
	wrong   int
}

// A sender is a series with what its pushes add to a profile of the pool.
type sender struct {
	pod     pod
	kind    kind
	series  *series
	mapping mapping
}

func declareSteady(flags *flag.FlagSet) func(*bench) {
	services := countFlag(flags, "services", 1000, "services")
	pods := countFlag(flags, "pods", 3, "pods of a service")
	duration := flags.Duration("duration", 30*time.Minute, "how long the pods push")
	poolSize := countFlag(flags, "pool", 400, "different profiles of each program and kind")
	isReal := flags.Bool("real", false, "push the fleet of history: five kinds of profiles, and own code in each service")
	report := flags.Duration("report", time.Minute, "time between two lines of progress")
	return func(b *bench) {
		if *duration < time.Second || *report < time.Second {
			abortf("-duration and -report must be at least 1s")
		}
		shape := shapes(1, false)["wide"]
		shape.services, shape.pods = *services, *pods
		var st *steady
		if *isReal {
			st = newRealSteady(shape, newRealFleet(openCorpus(b.corpus), b.seed), *duration)
		} else {
			st = newSteady(shape, newPool(shape, capturedPrograms(openCorpus(b.corpus)), *poolSize, b.seed), *duration)
		}
		st.server = b.newServer(b.target, b.clock.now().Add(-time.Hour), withCompaction)
		b.say("# %d services, %d pods each, %.0f profiles a second for %v; %v", *services, *pods, st.plan.perSecond, *duration, st.server)
		st.run(*report)
	}
}

func newSteady(shape *shape, pool pool, duration time.Duration) *steady {
	st := &steady{shape: shape, pool: pool, duration: duration, queries: map[string]latencies{}}
	for _, p := range shape.podsAt(0) {
		for _, k := range shape.kinds() {
			st.senders = append(st.senders, sender{p, k, shape.series(p, k), shape.mapping(p)})
		}
	}
	st.plan.perSecond = float64(len(st.senders)) / shape.interval.Seconds()
	return st
}

func newRealSteady(shape *shape, fleet *realFleet, duration time.Duration) *steady {
	shape.real = true
	st := &steady{shape: shape, fleet: fleet, duration: duration, queries: map[string]latencies{}}
	for _, p := range shape.podsAt(0) {
		p.deploy = lastDeploy
		for _, k := range shape.kinds() {
			st.senders = append(st.senders, sender{pod: p, kind: k})
		}
	}
	st.plan.perSecond = float64(len(st.senders)) / shape.interval.Seconds()
	return st
}

func (st *steady) run(reportEvery time.Duration) {
	s, clock := st.server, st.server.bench.clock
	// The web UI asks for ranges on the grid of its step, so the first interval begins on that grid.
	st.plan.begin = clock.now().Truncate(st.interval).Add(st.interval)
	s.canInspect("the first page, and the count of blocks and compactions")
	sleepUntil(clock, st.plan.begin)
	report := newSteadyReport(st)
	var running sync.WaitGroup
	running.Go(st.pushAll)
	running.Go(st.queryAll)
	for elapsed := reportEvery; elapsed <= st.duration; elapsed += reportEvery {
		sleepUntil(clock, st.plan.begin.Add(elapsed))
		s.checkRunning()
		report.progress(elapsed)
	}
	running.Wait()
	s.checkRunning()
	s.checkAccepted()
	report.summary()
}

func (st *steady) requests() int { return int(st.duration.Seconds() * st.plan.perSecond) }

// upload returns request n. Its time is when it is due, but never at a whole second.
func (st *steady) upload(n int) upload {
	from, tick := &st.senders[n%len(st.senders)], n/len(st.senders)
	due := st.plan.due(n)
	second := due.Truncate(time.Second)
	at := second.Add(min(max(due.Sub(second), time.Millisecond), 999*time.Millisecond))
	if st.real {
		return st.fleet.upload(recording{pod: from.pod, start: at, duration: st.interval, events: realEvents}, from.kind)
	}
	profile := st.pool.take(from.pod.service, from.kind, uint64(tick*st.pods)+from.pod.slot)
	return upload{series: from.series, pprof: profile, at: at, mapping: &from.mapping}
}

// pushAll gives up on the pushes that a slow server has delayed beyond one interval after the end.
func (st *steady) pushAll() {
	clock, deadline := st.server.bench.clock, st.plan.begin.Add(st.duration+st.interval)
	parallel(steadyConnections, st.plan.paced(clock, st.requests()), func(n int) {
		if clock.now().Before(deadline) {
			st.server.push(st.plan.due(n), st.upload(n))
		}
		st.progress.answered(n)
	})
}

// queryAll begins when all pods have pushed. It omits the rounds that fall due while it waits for an answer.
func (st *steady) queryAll() {
	s, clock := st.server, st.server.bench.clock
	first, last := st.plan.begin.Add(st.interval+time.Second), st.plan.begin.Add(st.duration)
	for round, due := uint64(0), first; !due.After(last); round, due = round+1, due.Add(queryInterval) {
		if clock.now().After(due) {
			continue
		}
		sleepUntil(clock, due)
		// All pushes before the end of the range are answered, so that the right totals are known.
		end := st.plan.due(st.progress.firstUnanswered()).Truncate(st.interval)
		if !end.After(st.plan.begin) {
			continue // an empty range would flatter the latencies
		}
		start := end.Add(-time.Hour)
		// A prime stride visits all services and programs.
		number := round * 7919 % uint64(st.services)
		service := serviceName(number)
		if st.real {
			service = realServiceName(number)
		}
		// The page rounds its end up to a minute, which must not reach beyond the answered pushes.
		if minute := end.Truncate(time.Minute); s.isFlamestore && minute.After(st.plan.begin) {
			st.openFirstPage(minute)
		}
		flame := s.ask(query{name: "flame graph", method: flameGraph, service: service, start: start, end: end, asJSON: true})
		st.note(flame.query.name, flame.latencyMS, s.verify(flame))
	}
}

func (st *steady) openFirstPage(now time.Time) {
	s := st.server
	var totalMS float64
	for _, q := range (visit{now: now}).page("first page, 1 h") {
		r := s.ask(q)
		totalMS += r.latencyMS
		err := r.incomplete()
		isRight := err == nil
		if err != nil {
			s.bench.fail("WRONG %s: %v", q.name, err)
		} else if q.method == listSeries || q.method == quantities && q.profileType == "" {
			isRight = s.verify(r)
		}
		st.note("request of the first page", r.latencyMS, isRight)
	}
	st.note("first page", totalMS, true)
}

func (st *steady) note(name string, latencyMS float64, right bool) {
	st.mutex.Lock()
	defer st.mutex.Unlock()
	if st.queries[name] = append(st.queries[name], latencyMS); !right {
		st.wrong++
	}
}

func (st *steady) latenciesOf(name string) latencies {
	st.mutex.Lock()
	defer st.mutex.Unlock()
	return st.queries[name]
}
