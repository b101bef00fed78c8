package main

import (
	"encoding/json"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"time"
)

const (
	// sizeDivisor scales the blocks, and the bytes of a service.
	sizeDivisor     = 1024
	modelBlockBytes = 512 << 20 / sizeDivisor
	// modelStacks gives a profile the bytes that a busy service adds to a flushed block, divided by sizeDivisor.
	modelStacks = 130
	// deleteAtOnce lets the cleanup of the next start delete what a run has replaced.
	deleteAtOnce = "-compactor.deletion-delay=1s"
)

// modelProfile stands for those of a group of services. Its stacks have three functions, and values that do not compress.
func modelProfile(seed uint64, service string, group int, at time.Time) upload {
	p := &profile{sampleTypes: []valueType{cpuTime}, periodType: cpuTime, period: cpuPeriod, duration: 15 * time.Second}
	for i, name := range []string{"main.work", "main.parse", "main.write"} {
		p.functions = append(p.functions, function{name: name, file: "main.go"})
		p.locations = append(p.locations, location{mapping: -1, lines: []line{{function: i, number: 10}}})
	}
	r := randomFor(seed, service, fmt.Sprint(at.UnixNano()))
	stacks := group * modelStacks
	for n := range stacks {
		var stack []int // the digits of n
		for place := 1; place < stacks; place *= 3 {
			stack = append(stack, n/place%3)
		}
		p.samples = append(p.samples, sample{stack: stack, values: []int64{1 + r.Int64N(1<<32)}})
	}
	return upload{series: newSeries("__name__", "process_cpu", "service_name", service), pprof: encode(p, variation{}), at: at}
}

// A modelFleet has the profiles of some hours of a past day.
type modelFleet struct {
	*installation
	services, hours int       // the services are the stored ones
	start           time.Time // of the day
	ingesters       []*modelIngester
}

func (u *upkeep) newFleet(services, days int) *modelFleet {
	start := u.bench.dataEnd().Add(-day)
	// The day in between keeps the summaries of the pushed day from depending on generated blocks.
	history := generatedHistory{days: days, blocksPerDay: max(services/servicesPerDayBlock, 1), end: start.Add(-day), thinning: u.thinning}
	f := &modelFleet{installation: u.newInstallation(u.bench.target, history), services: max(services/u.group, 1), hours: u.hours, start: start}
	for number := range ingestersFor(services) {
		f.ingesters = append(f.ingesters, f.newIngester(number, u.group))
	}
	return f
}

// hour returns the start of a pushed hour. They come in pairs, six hours apart, so that four have merges of all levels.
func (f *modelFleet) hour(number int) time.Time {
	return f.start.Add(time.Duration(number/2*6+number%2+1) * time.Hour)
}

// flushAll returns the effort of the flushes alone. The services of each ingester are spread over all names.
func (f *modelFleet) flushAll() (spent effort) {
	placed := make([][]int, len(f.ingesters))
	for i, service := range randomFor(f.bench.seed, "placement").Perm(f.services) {
		placed[i%len(placed)] = append(placed[i%len(placed)], service)
	}
	begin := f.bench.clock.now()
	// These flushes follow each other far sooner than real ones, so a delay would make their edits of the index collide.
	f.undelayed(func() {
		spent.bucketUsage = f.bucket.usage.measure(func() {
			for flush := range f.hours * flushesPerHour {
				at := f.hour(flush / flushesPerHour).Add(time.Duration(flush%flushesPerHour)*time.Hour/flushesPerHour + 5*time.Minute)
				for i, ingester := range f.ingesters {
					ingester.beginFlush(placed[i], at.Add(time.Duration(i+1)*time.Millisecond))
				}
			}
			for _, ingester := range f.ingesters {
				ingester.awaitFlush()
				spent.cpuMS += milliseconds(ingester.flushCPU)
			}
		})
	})
	spent.wallMS, spent.peakMiB = milliseconds(f.bench.clock.now().Sub(begin)), math.NaN()
	return spent
}

func (f *modelFleet) compactors(count int, flags ...string) *server {
	return f.processes(slices.Repeat([]string{"compactor"}, count), flags...)
}

// checkDone fails the run if upkeep is left that the figures would lack.
func (f *modelFleet) checkDone() {
	if len(f.ingesters[0].summaryFiles("day/*")) == 0 {
		f.bench.fail("WRONG the day has no summary")
	}
	left := 0
	for _, path := range f.ingesters[0].filesOf("blocks/*/meta.json") {
		var meta block
		check(json.Unmarshal(must(os.ReadFile(path)), &meta))
		if meta.Level == 0 {
			left++
		}
	}
	if left > 0 {
		f.bench.fail("WRONG %d flushed blocks were not merged and deleted", left)
	}
}

// verify asks new processes for the totals of the day: from blocks, and from summaries if there are any.
func (f *modelFleet) verify() {
	reader := f.processes([]string{readerRoles})
	for _, ingester := range f.ingesters {
		reader.ledger.add(ingester.ledger.records(), 0, 0, nil)
	}
	start, end := f.start, f.start.Add(day)
	f.undelayed(func() {
		reader.start(withoutCompaction)
		for _, q := range []query{
			{name: "flame graph of all services", method: flameGraph, start: start, end: end},
			{name: "flame graph of one service", method: flameGraph, start: start, end: end, service: modelServiceName(f.services / 2)},
			{name: "time series of all services", method: timeSeries, start: start.Add(time.Hour), end: end, step: time.Hour},
			servicesQuery("list of services", start, end),
		} {
			reader.verifyComplete(reader.ask(q))
		}
		reader.stop(syscall.SIGKILL)
	})
}

func (s *server) verifyComplete(r reply) {
	if err := r.incomplete(); err != nil {
		s.bench.fail("WRONG %s: %v", r.query.name, err)
		return
	}
	s.verify(r)
}

// A fleetResult has the figures of one size. Those of parts that were not selected are zero.
type fleetResult struct {
	services, days     int
	flushes, compactor effort
	starts             int
	late               effort
}

func (r fleetResult) all() effort { return r.flushes.plus(r.compactor) }

// firstBlocks counts the blocks that compactors have written up to the level of an hour.
func (r fleetResult) firstBlocks() int { return r.compactor.newBlocks[0] + r.compactor.newBlocks[1] }

func (u *upkeep) measureFleet(services, days int) fleetResult {
	u.bench.say("%d services, %d days", services, days)
	f := u.newFleet(services, days)
	defer f.close()
	r := fleetResult{services: services, days: days, flushes: f.flushAll()}
	u.bench.say("  flushes: %v", r.flushes)

	var runs []compactorRun
	if u.parts.has("upkeep") {
		runs = f.runUntilDone(f.compactors(1, deleteAtOnce))
		f.checkDone()
	} else {
		runs = f.runUntilDone(f.compactors(1))
	}
	r.compactor, r.starts = sumOfRuns(runs), len(runs)
	u.bench.say("  compactor: %v", r.compactor)

	if u.parts.has("late") {
		f.ingesters[0].beginFlush([]int{f.services / 2}, f.hour(0).Add(30*time.Minute+time.Millisecond))
		f.ingesters[0].awaitFlush()
		r.late = sumOfRuns(f.runUntilDone(f.compactors(1)))
		u.bench.say("  one late profile: %v", r.late)
		if r.late.areas[inSummaries].writtenBytes == 0 {
			u.bench.fail("WRONG no summary was written after the late profile")
		}
	}
	f.verify()
	return r
}

// measureCompactors returns the CPU time of each of several compactors, and that of one that does the same work alone.
func (u *upkeep) measureCompactors(services, count int) (sharedMS []float64, aloneMS float64) {
	u.bench.say("%d services, %d compactors and one", services, count)
	f := u.newFleet(services, 0)
	defer f.close()
	f.flushAll()
	flushed := filepath.Join(f.dir, "flushed")
	linkFiles(f.bucket.dir, flushed)
	sharedMS = f.workOfCompactors(count)
	check(os.RemoveAll(f.bucket.dir))
	check(os.Rename(flushed, f.bucket.dir))
	return sharedMS, f.workOfCompactors(1)[0]
}

// workOfCompactors leaves out what a start without work costs.
func (f *modelFleet) workOfCompactors(count int) (cpuMS []float64) {
	compactors := f.compactors(count, deleteAtOnce, "-compactor.compaction-concurrency=1")
	runs := f.runUntilDone(compactors)
	f.checkDone()
	idle := f.runCompactors(compactors)
	cpuMS = make([]float64, count)
	for _, run := range runs {
		f.bench.say("  ms of CPU of each: %s; %v", figureList(run.cpuMSOfEach...), run.effort)
		for i := range cpuMS {
			cpuMS[i] += max(run.cpuMSOfEach[i]-idle.cpuMSOfEach[i], 0)
		}
	}
	f.bench.say("  the same without work: %s", figureList(idle.cpuMSOfEach...))
	f.verify()
	return cpuMS
}
