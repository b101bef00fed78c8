package main

import (
	"flag"
	"runtime"
	"slices"
	"syscall"
)

// A life follows the profiles of a real fleet through one server, or through two in turns.
type life struct {
	turns
	realDay
	sums [2]float64 // of the stages, by server
}

func declareLife(flags *flag.FlagSet) func(*bench) {
	services := countFlag(flags, "services", 2, "busy services")
	every := flags.Duration("every", usualInterval, "time between two profiles of a pod")
	hours := countFlag(flags, "pushed-hours", 1, "hours that are pushed before the deploy, and after it")
	rate := flags.Float64("rate", 330, "profiles a second; 0 = as fast as the server answers")
	targets := declareAgainst(flags)
	return func(b *bench) {
		checkRealFleet(b, *every, *hours)
		l := &life{turns: turns{rate: *rate, connections: 64, profilesPerTurn: 600}}
		l.realDay = realDay{Start: b.dataEnd().Add(-day), Every: *every, PushedHours: *hours, Roles: slices.Repeat([]role{busy}, *services)}
		var names []string
		for _, t := range targets(b.target) {
			if t.url != "" {
				abortf("this scenario restarts the servers, so -against must be a binary")
			}
			l.servers = append(l.servers, realServer(b, t, b.folder()))
			names = append(names, (&server{target: t}).String())
		}
		pushed, ofDay := l.profiles()
		b.say("# %d services; %d profiles are pushed, and their day has %d", *services, pushed, ofDay)
		l.pushAndFlush(newRealFleet(openCorpus(b.corpus), b.seed), pushed)
		l.merge("merge to 1 h", "1h", pushed)
		l.copyToDay()
		l.summarise(ofDay)
		l.merge("merge to 6 h", "1h,6h", ofDay)
		stored := l.merge("merge to 24 h", "1h,6h,24h", ofDay)
		for side, s := range l.servers {
			l.figures.add(side, "the life of a profile: CPU ms", l.sums[side])
			l.figures.add(side, "bytes of a profile in the last block", stored[side].bytes/float64(ofDay))
			l.figures.add(side, "bytes of a profile in summaries", s.bytesOf("summaries/*/*/*")/float64(ofDay))
			l.verifyDay(s, ofDay)
		}
		b.say("\n%s", l.figures.markdown(names...))
	}
}

func (l *life) add(side int, stage string, cpuMS float64, profiles int) {
	l.sums[side] += cpuMS / float64(profiles)
	l.figures.add(side, stage+": CPU ms", cpuMS/float64(profiles))
}

// pushAndFlush leaves the servers stopped. Back-dated heads never reach their age, so restarts flush them.
func (l *life) pushAndFlush(fleet *realFleet, profiles int) {
	var pushes, flushes [2]cost
	kinds := (&shape{real: true}).kinds()
	for number, recordings := range l.flushes() {
		uploads := make([]upload, len(recordings)*len(kinds))
		parallel(runtime.GOMAXPROCS(0), upTo(len(uploads)), func(i int) {
			uploads[i] = fleet.upload(recordings[i/len(kinds)], kinds[i%len(kinds)])
		})
		var begin [2]float64
		for side, s := range l.servers {
			s.start(withoutCompaction)
			begin[side] = s.cpuMS()
		}
		for turn, part := range slices.Collect(slices.Chunk(uploads, l.profilesPerTurn)) {
			for _, s := range l.order(number + turn) {
				l.pushTurn(s, part)
			}
		}
		for side, s := range l.order(number) {
			s.checkAllAccepted()
			pushes[side].cpuMS += s.cpuMS() - begin[side]
			flushes[side] = flushes[side].plus(s.measure(func() { s.stop(syscall.SIGTERM) }))
		}
	}
	for side := range l.servers {
		l.add(side, "push and log", pushes[side].cpuMS, profiles)
		l.add(side, "flush", flushes[side].cpuMS, profiles)
	}
}

// merge runs the compactors with one more range than before.
func (l *life) merge(stage, ranges string, profiles int) (stored [2]storage) {
	for side, s := range l.servers {
		spent := s.measure(func() { stored[side] = s.merge(ranges) })
		l.add(side, stage, spent.cpuMS, profiles)
	}
	return stored
}

// copyToDay replaces each server with one that has the blocks of 24 hours.
func (l *life) copyToDay() {
	for side, s := range l.servers {
		whole := &server{target: s.target, bench: s.bench}
		whole.useFolder(s.bench.folder())
		whole.flags = slices.Concat([]string{alwaysSummarise}, whole.flags)
		s.bench.fill("blocks", s, whole, l.hourCopies())
		l.servers[side] = whole
	}
}

// summarise reads the blocks of an hour, as a running server does.
func (l *life) summarise(profiles int) {
	for side, s := range l.order(1) {
		flags := s.flags
		s.flags = slices.Concat(flags, []string{"-compactor.block-ranges=1h"})
		merges, summaries, _ := s.compactAndSummarise()
		s.flags = flags
		l.add(side, "summaries", merges.cpuMS+summaries.cpuMS, profiles)
	}
}

// verifyDay fails the run unless all CPU time and all summaries have come through.
func (l *life) verifyDay(s *server, profiles int) {
	s.start(withoutCompaction)
	s.checkSummariesExist(l.Start)
	got := must(s.ask(query{method: flameGraph, start: l.Start, end: l.hour(24), maxNodes: 100}).decode())
	if want := int64(profiles/len(realKinds)) * realEvents * cpuPeriod; got.figure != want {
		s.bench.fail("WRONG the day of %v: got %d, want %d", s, got.figure, want)
	}
	s.stop(syscall.SIGTERM)
}
