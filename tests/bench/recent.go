package main

import (
	"flag"
	"regexp"
	"slices"
	"syscall"
	"time"
)

const (
	// recentFlush is the length of a flushed block, and of its only profile of each pod.
	recentFlush = 5 * time.Minute
	// recentGrid is the step to which the web UI keeps the last hour.
	recentGrid = 30 * time.Second
)

// A recentFleet has many services with rare but large CPU profiles.
type recentFleet struct {
	*realFleet
	server                 *server
	services, pods, events int
	lengths                map[int64]time.Duration // of the profiles, by the second of their start
}

func declareRecent(flags *flag.FlagSet) func(*bench) {
	services := countFlag(flags, "services", 1000, "services")
	pods := countFlag(flags, "pods", 1, "pods of a service")
	events := countFlag(flags, "samples", 1200, "samples of a profile of five minutes")
	only := flags.String("only", "", "ask only the queries whose name matches this `pattern`")
	return func(b *bench) {
		if b.url != "" || b.s3 {
			abortf("this scenario restarts the server and has its own S3 server, so it takes neither -url nor -s3")
		}
		selected := must(regexp.Compile(*only))
		s := realServer(b, b.target, b.folder())
		s.flags = slices.Concat([]string{alwaysSummarise}, s.flags)
		f := &recentFleet{realFleet: newRealFleet(openCorpus(b.corpus), b.seed), server: s,
			services: *services, pods: *pods, events: *events, lengths: map[int64]time.Duration{}}
		b.say("# %d services; %s; %v", *services, f.describe(*pods**events*int(time.Hour/recentFlush)), s)

		// The old hour comes first, so that the last one is still recent when it is queried.
		old := b.clock.now().Add(-comparedDays*day - time.Hour/2).Truncate(time.Hour)
		f.pushOldHour(old)
		f.compact("the old hour")
		end := f.pushUntilNow()
		f.compact("the last hour")
		b.say("pushed %v; all this took %v of CPU; the last hour ended %v ago",
			s.ledger.totals(), (s.exitedCPU + self().cpu()).Round(time.Second), b.clock.now().Sub(end).Round(time.Second))
		f.askAll(old, end, selected)
	}
}

// recordings returns one for each pod.
func (f *recentFleet) recordings(start time.Time, length time.Duration, deploy uint64) (all []recording) {
	events := max(f.events*int(length/time.Second)/int(recentFlush/time.Second), 1)
	for _, p := range (&shape{services: f.services, pods: f.pods}).podsAt(0) {
		p.deploy = deploy
		all = append(all, recording{pod: p, start: start.Add(offset(p.service, p.slot)), duration: length, events: events})
	}
	f.lengths[start.Unix()] = length
	return all
}

func (f *recentFleet) flush(recordings []recording) {
	f.server.start(withoutCompaction)
	f.pushAll(f.server, recordings, []kind{kindCPU})
	f.server.stop(syscall.SIGTERM)
}

// pushOldHour sends longer profiles and flushes once. That is cheaper, and gives the same summary.
func (f *recentFleet) pushOldHour(start time.Time) {
	const length = 15 * time.Minute
	var recordings []recording
	for elapsed := time.Duration(0); elapsed < time.Hour; elapsed += length {
		recordings = append(recordings, f.recordings(start.Add(elapsed), length, lastDeploy-comparedDays)...)
	}
	f.flush(recordings)
}

// pushUntilNow begins over an hour ago, and catches up with the clock. It returns the end of the last, shorter profiles.
func (f *recentFleet) pushUntilNow() time.Time {
	clock := f.server.bench.clock
	for start := clock.now().Add(-time.Hour).Truncate(recentFlush); ; start = start.Add(recentFlush) {
		length := min(clock.now().Sub(start).Truncate(recentGrid), recentFlush)
		if length > 0 {
			f.flush(f.recordings(start, length, lastDeploy))
		}
		if length < recentFlush {
			return start.Add(length)
		}
	}
}

func (f *recentFleet) compact(what string) {
	merges, summaries, stored := f.server.compactAndSummarise()
	f.server.bench.say("after %s: merges %v; summaries %v; %s, %s MB", what, merges, summaries, byLevel(stored.blocks), figure(stored.bytes/1e6))
}

func (f *recentFleet) askAll(old, end time.Time, only *regexp.Regexp) {
	// A profile is a twelfth of the hour, and those at its ends may count whole for a function.
	verify := costCheck{cores: f.cores, function: f.function, tolerance: 0.02}.verify
	rounded := visit{now: end}.page("Costs page, 1 h")
	exact := visit{now: end}.page("Costs page, exactly 1 h")
	functions := query{method: costs, groupBy: "function", limit: 100, start: old, end: old.Add(time.Hour)}
	table := newColdTable(f.server, only, f.services)
	table.ask(coldRow{name: "Costs page, exactly 1 h", queries: exact, again: exact, verify: verify})
	table.ask(coldRow{name: "Costs page, 1 h", queries: rounded, verify: verify})
	table.ask(coldRow{name: "costs by function, the old hour", queries: []query{functions}, verify: verify})
	f.server.stop(syscall.SIGTERM)
}

// cores counts the part of each profile that is within the range.
func (f *recentFleet) cores(start, end time.Time) (all, inFunction float64) {
	length := end.Sub(start)
	for _, r := range f.server.ledger.records() {
		from := time.UnixMilli(r.timeMS).Sub(start)
		duration := f.lengths[r.timeMS/1000]
		share := float64(max(min(from+duration, length)-max(from, 0), 0)) / float64(duration)
		all += share * float64(r.cpuNanos) / float64(length)
		inFunction += share * float64(r.inFunction) / float64(length)
	}
	return all, inFunction
}
