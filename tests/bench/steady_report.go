package main

import (
	"fmt"
	"slices"
	"strings"
	"syscall"
	"time"
)

// singleQueries leaves out the first page, which is the sum of its requests.
var singleQueries = []string{"request of the first page", "flame graph"}

// A steadyReport prints the progress and the results of a steady run.
type steadyReport struct {
	*steady
	observed   []*process      // those of the server, and the generator
	cpuAtBegin []time.Duration // of each of them

	// The state at the previous line of progress.
	at      time.Time
	cpuMS   float64
	pushed  totals
	counted map[string]int // queries
}

func newSteadyReport(st *steady) *steadyReport {
	r := &steadyReport{steady: st, observed: append(slices.Clone(st.server.processes), self()),
		at: st.plan.begin, cpuMS: st.server.cpuMS(), counted: map[string]int{}}
	for _, p := range r.observed {
		p.resetPeak()
		r.cpuAtBegin = append(r.cpuAtBegin, p.cpu())
	}
	return r
}

// progress prints what has happened since the previous line. Blocks and compactions are totals.
func (r *steadyReport) progress(elapsed time.Duration) {
	s := r.server
	now, cpuMS, pushed := s.bench.clock.now(), s.cpuMS(), s.ledger.totals()
	text := fmt.Sprintf("%v: %d pushes, %d refused, push p95 %s ms; CPU %s cores, RSS %s MiB", elapsed,
		pushed.profiles-r.pushed.profiles, pushed.refused-r.pushed.refused,
		figure(quantile(pushed.latencies[len(r.pushed.latencies):], 0.95)),
		figure((cpuMS-r.cpuMS)/milliseconds(now.Sub(r.at))), figure(s.sumOverProcesses((*process).residentMiB)))
	if pushed.refused > r.pushed.refused {
		text += fmt.Sprintf("; last refusal: %v", pushed.lastRefusal)
	}
	r.at, r.cpuMS, r.pushed = now, cpuMS, pushed
	if s.isFlamestore {
		// An overloaded server may fail to answer, which must not end the run.
		err := attempt(func() {
			compactions := s.metricsOf("compactor").sum("pyroscope_compactor_compactions_total")
			text += fmt.Sprintf("; %s, %.0f compactions", byLevel(must(s.blocks())), compactions)
		})
		if err != nil {
			text += fmt.Sprintf("; blocks unknown (%v)", err)
		}
	}
	var recent latencies
	for _, name := range singleQueries {
		all := r.latenciesOf(name)
		recent, r.counted[name] = append(recent, all[r.counted[name]:]...), len(all)
	}
	s.bench.say("%s; query p95 %s ms, %s ms since the start", text, figure(quantile(recent, 0.95)), figure(quantile(r.allLatencies(), 0.95)))
}

func (r *steadyReport) allLatencies() (all latencies) {
	for _, name := range singleQueries {
		all = append(all, r.latenciesOf(name)...)
	}
	return all
}

func (r *steadyReport) summary() {
	s, b := r.server, r.server.bench
	pushed := s.ledger.totals()
	b.say("\npush: %v, %d not sent in time; %v", pushed, r.requests()-pushed.profiles-pushed.refused, pushed.latencies)
	for _, name := range steadyQueries {
		b.say("%s: %v", name, r.latenciesOf(name))
	}
	b.say("all queries: %v", r.allLatencies())
	b.say("wrong or failed answers: %d", r.wrong)

	seconds := max(b.clock.now().Sub(r.plan.begin), r.duration).Seconds()
	row := func(name string, cpuMS, peakMiB float64) {
		b.say("%s", tableRow(name, figure(cpuMS/1e3), figure(cpuMS/1e3/seconds), figure(cpuMS/float64(pushed.profiles)), figure(peakMiB)))
	}
	b.say("\n%s", tableHead("process", "CPU s", "cores", "CPU ms a profile of the fleet", "peak RSS MiB"))
	var busiest cost
	for i, p := range r.observed {
		spent := cost{cpuMS: milliseconds(p.cpu() - r.cpuAtBegin[i]), peakMiB: p.peakMiB()}
		if row(p.name, spent.cpuMS, spent.peakMiB); strings.HasPrefix(p.name, "ingester") && spent.cpuMS > busiest.cpuMS {
			busiest = spent
		}
	}
	if s.ingesters > 0 {
		row("busiest ingester", busiest.cpuMS, busiest.peakMiB)
	}
	b.say("")
	if s.canRestart("the count of stored bytes") {
		b.say("last flush: %v", s.measure(func() { s.stop(syscall.SIGTERM) }))
		s.start(withoutCompaction)
		b.say("stored: %v", s.storage())
	}
}
