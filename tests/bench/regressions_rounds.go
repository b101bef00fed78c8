package main

import (
	"math"
	"slices"
	"strings"
	"syscall"
	"time"
)

const (
	roundsMetric   = "flamestore_tenant_job_runs_total"
	analysesMetric = "flamestore_regression_analyses_total"
	roundPoll      = 100 * time.Millisecond
)

// rounds pushes between the rounds of the continuous evaluation and pauses during them, so that their CPU is apart.
type rounds struct {
	*evaluation
	every time.Duration
	due   time.Time     // the earliest start of the next round
	tick  time.Time     // of the next pushes
	took  time.Duration // by the last pushes

	done, analyses int // since the start of the server

	pushes   cost // all work between the rounds
	profiles int
}

type round struct {
	cost         // its CPU is NaN if pushes ran into it
	analyses int // of one profile type of a service each
}

// startRounds restarts the server with the continuous evaluation.
func (e *evaluation) startRounds(every time.Duration, tick time.Time, flags ...string) *rounds {
	e.server.stop(syscall.SIGTERM)
	r := &rounds{evaluation: e, every: every, due: e.server.bench.clock.now().Add(every), tick: tick, took: time.Second}
	e.server.flags = slices.Concat(flags, e.flags)
	e.server.start(withoutCompaction)
	return r
}

// catchUp runs the first round, and further ones until each service with a history has had its analyses.
func (r *rounds) catchUp() []round {
	all := []round{r.next()}
	for r.analyses < r.withHistory*watchedTypes {
		if all[len(all)-1].analyses == 0 {
			abortf("only %d analyses have followed the start", r.analyses)
		}
		all = append(all, r.next())
	}
	return all
}

// steady returns the mean CPU of as many rounds as a tree's window has at the default interval.
func (r *rounds) steady() (cpuMS float64) {
	for range steadyRounds {
		cpuMS += r.next().cpuMS / float64(steadyRounds)
	}
	return cpuMS
}

// next pushes until a round is due, and measures it.
func (r *rounds) next() (result round) {
	s, clock := r.server, r.server.bench.clock
	pushed := s.ledger.totals().profiles
	r.pushes = r.pushes.plus(s.measure(func() {
		fits := func(begin time.Time) bool { return begin.Add(2 * r.took).Before(r.due) }
		for fits(r.tick) && fits(clock.now()) {
			sleepUntil(clock, r.tick)
			begin := clock.now()
			r.push(s, r.podsAt(0), r.tick, r.tick.Add(r.interval), r.interval)
			r.tick, r.took = r.tick.Add(r.interval), min(clock.now().Sub(begin), r.every/4)
		}
		sleepUntil(clock, r.due)
	}))
	r.profiles += s.ledger.totals().profiles - pushed
	isLate := clock.now().Sub(r.due) > roundPoll
	var after metrics
	result.cost = s.measure(func() {
		s.await("a round of the evaluation", r.every+10*time.Minute, roundPoll, func() bool {
			after = s.metricsOf("query-frontend")
			return countRounds(after, "success")+countRounds(after, "failure") > r.done
		})
	})
	if countRounds(after, "failure") > 0 {
		abortf("an evaluation has failed, see the log")
	}
	if isLate {
		result.cpuMS = math.NaN()
	}
	result.analyses = int(after.sum(analysesMetric)) - r.analyses
	r.done, r.analyses = countRounds(after, "success"), r.analyses+result.analyses
	s.bench.say("round %d: %v; %d analyses", r.done, result.cost, result.analyses)
	// A round that takes longer than the interval delays all later ones.
	if r.due = r.due.Add(r.every); r.due.Before(clock.now()) {
		r.due = clock.now().Add(-roundPoll)
	}
	return result
}

func countRounds(m metrics, result string) (count int) {
	for line := range strings.Lines(string(m)) {
		if strings.Contains(line, `task="regressions"`) {
			count += int(metrics(line).sumWhere(roundsMetric, `result="`+result))
		}
	}
	return count
}
