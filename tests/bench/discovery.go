package main

import (
	"flag"
	"slices"
	"syscall"
	"time"
)

// storedTypesOfEndpoints are the profile types that have the totals of each pprofEndpoint.
var storedTypesOfEndpoints = [pprofEndpoints]struct{ name, profileType string }{
	{"CPU time", cpuProfileType},
	{"allocated bytes", "memory:alloc_space:bytes:space:bytes"},
	{"goroutines", "goroutine:goroutine:count:goroutine:count"},
}

// A discovery is a run in which one distributor follows a cluster.
type discovery struct {
	*cluster
	server      *server
	distributor *process
	begin       time.Time
	mostThreads float64
}

func declareDiscovery(flags *flag.FlagSet) func(*bench) {
	pods := countFlag(flags, "pods", 20000, "running pods")
	targets := countFlag(flags, "targets", 1000, "pods that are annotated")
	churn := countFlag(flags, "churn", 20, "changes of pods a second")
	duration := flags.Duration("duration", 150*time.Second, "how long the pods change, after all targets were scraped")
	return func(b *bench) {
		if *targets > *pods || *duration < usualInterval {
			abortf("-targets must be at most -pods, and -duration at least %v", usualInterval)
		}
		t := b.limitedTo(512 << 20)
		d := &discovery{cluster: newCluster(b, *pods, *targets)}
		dir := b.folder()
		t.scraper = &scraper{memoryBytes: t.memoryBytes, env: d.api.listen(b, dir),
			flags: []string{"-discovery.enabled=true", "-discovery.service-account-dir=" + dir}}
		t.memoryBytes = 4 << 30
		d.server = &server{target: t, bench: b}
		d.server.useFolder(dir)
		b.say("# %d pods of %d bytes, %d targets, %d changes a second; distributor: %v", *pods, len(d.running[0].json()), *targets, *churn, d.server)

		d.begin = b.clock.now()
		d.server.start(withCompaction)
		d.distributor = d.server.processes[0]
		if limit := d.server.metricsOf("distributor").sum("flamestore_discovery_max_targets"); limit < float64(*targets) {
			abortf("the distributor takes at most %.0f targets", limit)
		}
		d.awaitScrapes("a snapshot", allocsEndpoint, goroutineEndpoint)
		d.awaitScrapes("a CPU profile", cpuEndpoint)
		d.follow(*churn, *duration)
		d.verify()
		d.server.stop(syscall.SIGTERM)
	}
}

func (d *discovery) noteThreads() { d.mostThreads = max(d.mostThreads, d.distributor.threads()) }

func (d *discovery) awaitScrapes(what string, endpoints ...pprofEndpoint) {
	d.server.await(what+" of each target", 3*time.Minute, 50*time.Millisecond, func() bool {
		d.noteThreads()
		return d.scraped(endpoints...) == d.annotated
	})
	d.bench.say("%s of each target: %s s after the start, with %s s of CPU", what,
		figure(d.bench.clock.now().Sub(d.begin).Seconds()), figure(d.distributor.cpu().Seconds()))
}

// follow changes pods, and lets the watch expire halfway. At its end, all targets stop answering.
func (d *discovery) follow(perSecond int, duration time.Duration) {
	b := d.bench
	s := d.server
	observed := []*process{d.distributor, s.processes[1], self()}
	var cpuAtBegin []time.Duration
	for _, p := range observed {
		cpuAtBegin = append(cpuAtBegin, p.cpu())
	}
	receivedAtBegin := s.metricsOf("distributor").receivedMiB()
	plan := schedule{begin: b.clock.now(), perSecond: float64(perSecond)}
	changes := int(duration.Seconds() * plan.perSecond)
	for n := range plan.paced(b.clock, changes) {
		if n == changes/2 {
			d.api.expireWatches()
		}
		d.churn()
		d.noteThreads()
		s.checkRunning()
	}
	seconds := b.clock.now().Sub(plan.begin).Seconds()
	m := s.metricsOf("distributor")
	d.checkAllAreScraped()
	for _, t := range d.targets {
		t.end()
	}

	b.say("\n%s", tableHead("process", "cores", "peak MiB"))
	for i, p := range observed {
		b.say("%s", tableRow(p.name, figure((p.cpu()-cpuAtBegin[i]).Seconds()/seconds), figure(p.peakMiB())))
	}
	b.say("\ndistributor: at most %.0f threads, %.0f of at most %.0f targets, %d lists of pods, %s MiB a second of pprof", d.mostThreads,
		m.sum("flamestore_discovery_targets"), m.sum("flamestore_discovery_max_targets"), d.api.listCount(), figure((m.receivedMiB()-receivedAtBegin)/seconds))
	// Targets that have ended are not found until their pods are deleted.
	const problem = "flamestore_scrape_problem"
	if failing := m.sum(problem) - m.sumWhere(problem, `reason="not_found"`); failing > 0 {
		b.fail("WRONG %.0f targets have a problem, see the log", failing)
	}
	if m.sum("flamestore_discovery_up") != 1 {
		b.fail("WRONG discovery is not up, see the log")
	}
}

// checkAllAreScraped finds the targets that a distributor has lost or never seen, whose totals would still be right.
func (d *discovery) checkAllAreScraped() {
	const patience = 3 * usualInterval
	since := d.bench.clock.now().Add(-patience)
	idle := 0
	for _, p := range d.running[:d.annotated] {
		endpoints := d.targets[p.pod].served()
		if p.started.Before(since) && slices.ContainsFunc(endpoints[:], func(s served) bool { return s.lastAt.Before(since) }) {
			idle++
		}
	}
	if idle > 0 {
		d.bench.fail("WRONG %d targets lack a profile in the last %v", idle, patience)
	}
}

// verify compares the stored total of each pod and type with the served one.
func (d *discovery) verify() {
	b := d.bench
	s := d.server
	// The server is never idle, because it keeps trying the ended targets.
	var m metrics
	stored := -1.0
	s.await("the last pushes", 3*time.Minute, 3*time.Second, func() bool {
		before := stored
		m = s.metricsOf("distributor")
		stored = m.sum("flamestore_scrape_profiles_total")
		return stored == before
	})
	dropped := m.sum("flamestore_scrape_dropped_profiles_total")
	b.say("%d targets were replaced; %.0f profiles were dropped", len(d.targets)-d.annotated, dropped)
	if dropped > 0 {
		b.fail("WRONG profiles were dropped, see the log")
	}

	b.say("\n%s", tableHead("type", "profiles", "kB each", "longest gap, s", "stored by pod"))
	for endpoint, kind := range storedTypesOfEndpoints {
		var all served
		owed := breakdown{}
		for id, t := range d.targets {
			one := t.served()[endpoint]
			owed[id.name()] = float64(one.owed)
			all.count += one.count
			all.bytes += one.bytes
			all.longestGap = max(all.longestGap, one.longestGap)
		}
		q := query{name: kind.name, method: timeSeries, profileType: kind.profileType, groupBy: "pod", step: time.Minute, asJSON: true,
			sumsGauge: true, start: d.begin.Truncate(time.Minute), end: b.clock.now().Truncate(time.Minute).Add(time.Minute)}
		verdict := "as served"
		if !s.verifyBreakdown(s.ask(q), owed) {
			verdict = "WRONG"
		}
		b.say("%s", tableRow(kind.name, figure(float64(all.count)), figure(float64(all.bytes)/1e3/float64(all.count)), figure(all.longestGap.Seconds()), verdict))
	}
}
