package main

import (
	"flag"
	"fmt"
	"math"
	"os"
	"slices"
	"syscall"
	"time"
)

const day = 24 * time.Hour

// monthFlags make heads so small that the number of flushed blocks is like that of a real month.
var monthFlags = []string{"-ingester.max-head-bytes=2500000", "-retention-period=0"}

// A month has 30 days of CPU profiles.
type month struct {
	services      []*syntheticService
	pods, samples int
	every         time.Duration
	end           time.Time
}

func declareMonth(flags *flag.FlagSet) func(*bench) {
	services := countFlag(flags, "services", 4, "services")
	pods := countFlag(flags, "pods", 2, "pods of a service")
	samples := countFlag(flags, "samples", 250, "samples of a profile")
	every := flags.Duration("every", 15*time.Minute, "time between two profiles of a pod")
	plot := flags.String("plot", "", "write the CPU of the flame graphs to this SVG `file`")
	return func(b *bench) {
		if *every < time.Second || *every > day || *every%time.Second != 0 {
			abortf("-every must be whole seconds, from 1s to 24h")
		}
		m := &month{pods: *pods, samples: *samples, every: *every, end: b.dataEnd(b.target)}
		for i := range *services {
			m.services = append(m.services, newSyntheticService(fmt.Sprint("service-", i), b.seed))
		}
		target := b.target
		if target.url == "" {
			target.flags = slices.Concat(monthFlags, target.flags)
		}
		s := b.newServer(target, m.end.Add(-30*day), withoutCompaction)
		b.say("# 30 days of %d services, %d pods each, a profile every %v; %v", *services, *pods, *every, s)
		m.store(s)
		curves := m.askAll(s)
		if *plot != "" && len(curves) == 0 {
			b.say("skipped, because the processes of %s are unknown: the plot", s.url)
		} else if *plot != "" {
			title := fmt.Sprintf("CPU ms of a merge of one service, %d profiles in 30 days", m.profilesOfService(30))
			check(os.WriteFile(*plot, []byte(svg(title, curves)), 0o644))
		}
	}
}

func (m *month) profilesOfService(days int) int {
	return m.pods * int((time.Duration(days)*day+m.every-time.Second)/m.every)
}

// store pushes in the order of time, and has the blocks compacted.
func (m *month) store(s *server) {
	b, perTick := s.bench, len(m.services)*m.pods
	ticks := m.profilesOfService(30) / m.pods
	push := s.measure(func() {
		parallel(4, upTo(ticks*perTick), func(i int) {
			tick, service, pod := i/perTick, m.services[i%perTick/m.pods], i%m.pods
			at := m.end.Add(-time.Duration(ticks-1-tick)*m.every - time.Second/2)
			s.push(time.Time{}, service.upload(pod, tick, m.samples, at))
		})
		s.settle()
	})
	s.checkAccepted()
	pushed := s.ledger.totals()
	profiles := float64(pushed.profiles)
	b.say("push: %v; %s ms CPU each, %s MiB", pushed, figure(push.cpuMS/profiles), figure(push.peakMiB))
	if !s.canRestart("compaction, and emptying the caches before a cold query") {
		return
	}
	var spent cost
	var sourceBytes, mergeSeconds float64
	merges := 0
	// A run may leave blocks that the next one merges.
	for last := -1; last != 0; merges += last {
		s.stop(syscall.SIGTERM)
		spent = spent.plus(s.measure(func() { last = s.compact() }))
		after := s.metricsOf("compactor")
		sourceBytes += after.sum("flamestore_compactor_merge_source_bytes_total")
		mergeSeconds += after.sum("flamestore_compactor_merge_cpu_seconds_total")
	}
	b.say("compaction: %d merges, %s ms CPU a profile, %s s CPU for each GB of sources; %v",
		merges, figure(spent.cpuMS/profiles), figure(mergeSeconds/(sourceBytes/1e9)), spent)
	b.say("compacted: %v", s.storage())
}

// askAll queries the first service. It returns the CPU of the flame graphs, if that is known.
func (m *month) askAll(s *server) []curve {
	const repeats, points = 10, 100
	cold, warm := curve{name: "cold"}, curve{name: "warm"}
	// reads returns the requests and the megabytes that the server has read from its bucket.
	reads := func() (float64, float64) { return math.NaN(), math.NaN() }
	if s.canInspect("the count of requests to the bucket") {
		reads = func() (float64, float64) {
			all := s.metrics()
			return all.bucketRequests("get"), all.bucketBytes("get") / 1e6
		}
	}
	s.bench.say("\n%s", tableHead("query", "days", "profiles", "cold ms", "cold CPU ms", "requests", "MB", "warm ms", "warm CPU ms"))
	for _, q := range []query{{name: "flame graph", method: flameGraph},
		{name: "time series by pod", method: timeSeries, groupBy: "pod"}, {name: "pprof", method: exportPprof}} {
		for _, days := range []int{1, 7, 30} {
			length := time.Duration(days) * day
			if q.method == timeSeries {
				q.step = length / points
			}
			q.service, q.start, q.end = m.services[0].name, m.end.Add(q.step-length), m.end
			if !s.isExternal() {
				s.restart()
			}
			requestsBefore, megabytesBefore := reads()
			first, _ := s.measureQuery(q, 1)
			requests, megabytes := reads()
			again, _ := s.measureQuery(q, repeats)
			s.bench.say("%s", tableRow(q.name, fmt.Sprint(days), fmt.Sprint(m.profilesOfService(days)),
				figure(first.wallMS), figure(first.cpuMS), figure(requests-requestsBefore), figure(megabytes-megabytesBefore),
				figure(again.wallMS/repeats), figure(again.cpuMS/repeats)))
			if q.method == flameGraph {
				cold.points = append(cold.points, point{float64(days), first.cpuMS})
				warm.points = append(warm.points, point{float64(days), again.cpuMS / repeats})
			}
		}
	}
	if math.IsNaN(cold.points[0].y) {
		return nil
	}
	return []curve{cold, warm}
}
