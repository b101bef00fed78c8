package main

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"syscall"
	"time"
)

const (
	// ebpfConnections bounds the exports in progress.
	ebpfConnections = 64
	// ebpfRateMiB is twice the default limit of the rate, which 50 nodes just reach.
	ebpfRateMiB = 8
)

func declareEBPF(flags *flag.FlagSet) func(*bench) {
	nodeCount := countFlag(flags, "nodes", 50, "nodes, with 30 pods each")
	duration := flags.Duration("duration", 10*time.Minute, "the time that the profiles cover")
	speed := countFlag(flags, "speed", 1, "run this many times faster than real time")
	return func(b *bench) {
		if *duration < exportInterval {
			abortf("-duration must be at least %v", exportInterval)
		}
		t := b.limitedTo(1 << 30)
		t.defaultLimits = true
		t.flags = slices.Concat([]string{fmt.Sprint("-distributor.ingestion-rate-limit-mb=", ebpfRateMiB**speed)}, t.flags)
		programs := capturedPrograms(openCorpus(b.corpus))
		var nodes []ebpfNode
		for node := range uint64(*nodeCount) {
			nodes = append(nodes, newEBPFNode(node, programs))
		}
		start := b.clock.now().Truncate(time.Second).Add(-*duration - time.Minute)
		s := b.newServer(t, start, withCompaction)
		b.say("# %d nodes, %d pods, %v at speed %d; %v", len(nodes), len(nodes)*ebpfPodsOfNode, *duration, *speed, s)

		var mostSeries float64
		spent := s.measure(func() {
			s.observe(exportInterval, func() { exportAll(s, nodes, *duration, *speed) }, func() {
				mostSeries = max(mostSeries, s.metrics().sum("pyroscope_tsdb_head_series"))
			})
		})
		reportExports(s, spent, mostSeries)

		end := b.clock.now().Truncate(time.Second).Add(time.Second)
		verifyExports(s, "live", start, end)
		b.say("last flush: %v", s.measure(func() { s.stop(syscall.SIGTERM) }))
		s.start(withoutCompaction)
		verifyExports(s, "from blocks", start, end)
		b.say("stored: %v", s.storage())
		s.stop(syscall.SIGTERM)
	}
}

// exportAll back-dates the profiles of a run that is faster than real time, so that the last ones end with it.
func exportAll(s *server, nodes []ebpfNode, duration time.Duration, speed int) {
	b := s.bench
	plan := schedule{begin: b.clock.now(), perSecond: float64(speed*len(nodes)) / exportInterval.Seconds()}
	starts := schedule{begin: plan.begin.Add(duration/time.Duration(speed) - duration - exportInterval), perSecond: plan.perSecond / float64(speed)}
	parallel(ebpfConnections, plan.paced(b.clock, len(nodes)*int(duration/exportInterval)), func(n int) {
		due := plan.due(n)
		request, records := nodes[n%len(nodes)].export(starts.due(n), rand.New(rand.NewPCG(b.seed, uint64(n))))
		err := s.sendExport(request)
		s.ledger.add(records, len(request), b.clock.now().Sub(due), err)
	})
}

func reportExports(s *server, spent cost, mostSeries float64) {
	const dropped = "flamestore_ingester_profiles_with_dropped_labels_total"
	b := s.bench
	m := s.metrics()
	pushed := s.ledger.totals()
	b.say("exports: %v; %v", pushed, pushed.latencies)
	if pushed.refused > 0 {
		b.fail("WRONG %d profiles are in exports that were not accepted whole", pushed.refused)
	}
	b.say("server: %s cores; %v; %s MiB a second of pprof", figure(spent.cpuMS/spent.wallMS), spent, figure(m.receivedMiB()/spent.wallMS*1e3))
	b.say("heads: at most %.0f series, %.0f flushes", mostSeries, m.sum("pyroscope_head_flushed_reason_total"))
	b.say("%s: %.0f for threads, %.0f for surplus labels", dropped, m.sumWhere(dropped, `reason="threads"`), m.sumWhere(dropped, `reason="surplus"`))
}

// verifyExports wants all samples, including those of refused exports.
func verifyExports(s *server, stage string, start, end time.Time) {
	sent := breakdown{}
	for _, r := range s.ledger.records() {
		sent[r.series.pod] += float64(r.cpuNanos)
	}
	byPod := query{name: "CPU time by pod, " + stage, method: timeSeries, groupBy: ebpfPodLabel, start: start, end: end.Add(time.Minute), step: time.Minute, asJSON: true}
	var r reply
	spent := s.measure(func() { r = s.ask(byPod) })
	if s.verifyBreakdown(r, sent) {
		s.bench.say("%s: all %.0f samples of %d pods are stored; %v", byPod.name, sent.total()/float64(ebpfPeriod), len(sent), spent)
	}
	graph := query{name: "flame graph of all services, " + stage, method: flameGraph, start: start, end: end}
	spent, _ = s.measureQuery(graph, 1)
	s.bench.say("%s: %v", graph.name, spent)
}
