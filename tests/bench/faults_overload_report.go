package main

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"
)

const (
	leastOfCapacity = 0.7
	slowRefusal     = time.Second
	// Below these shares of the ingesters' quota and of the planned rate, a run would pass too easily.
	leastOfQuota, leastOfRate = 0.8, 0.95
)

// A phase is a time with one load, and its results.
type phase struct {
	name           string
	perSecond      float64 // of the busy tenant; 0 is a closed loop
	begin          time.Time
	warmUp, length time.Duration

	mutex    sync.Mutex
	outcomes []outcome
	cores    []float64 // of the generator, the distributor, and each ingester

	lost, surplus float64 // profiles, against the acknowledged ones
	doubled       bool
	unknown       error // why the stored profiles could not be read
}

type origin struct{ tenant, service string }

// An outcome is that of one push.
type outcome struct {
	origin
	cpuNanos       int64
	sent, answered time.Time
	refusal        string // the status and the id of the error; empty if the push was acknowledged
}

func (p *phase) add(o outcome) {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	p.outcomes = append(p.outcomes, o)
}

func (p *phase) end() time.Time { return p.begin.Add(p.warmUp + p.length) }

func (p *phase) measures(t time.Time) bool {
	return !t.Before(p.begin.Add(p.warmUp)) && t.Before(p.end())
}

func (p *phase) where(holds func(outcome) bool) []outcome {
	return slices.DeleteFunc(slices.Clone(p.outcomes), func(o outcome) bool { return !holds(o) })
}

func (p *phase) offeredPerSecond() float64 {
	return float64(len(p.where(func(o outcome) bool { return p.measures(o.sent) }))) / p.length.Seconds()
}

// acknowledgedPerSecond goes by the time of the answer, so that a queue that drains after the phase adds nothing.
func (p *phase) acknowledgedPerSecond() float64 {
	return float64(len(p.where(func(o outcome) bool { return o.refusal == "" && p.measures(o.answered) }))) / p.length.Seconds()
}

func (p *phase) refusals() []outcome {
	return p.where(func(o outcome) bool { return o.refusal != "" && p.measures(o.sent) })
}

func (p *phase) refusalTimes() (times latencies) {
	for _, o := range p.refusals() {
		times = append(times, milliseconds(o.answered.Sub(o.sent)))
	}
	return times
}

func (p *phase) refusalsByCause() string { return byCause(p.refusals()) }

func (p *phase) quietFailures() []outcome {
	return p.where(func(o outcome) bool { return o.tenant == quietTenant && o.refusal != "" })
}

func byCause(refusals []outcome) string {
	counts := map[string]int{}
	for _, o := range refusals {
		counts[o.refusal]++
	}
	return countsText(counts)
}

func countsText(counts map[string]int) string {
	if len(counts) == 0 {
		return "none"
	}
	var parts []string
	for _, name := range slices.Sorted(maps.Keys(counts)) {
		parts = append(parts, fmt.Sprint(name, ": ", counts[name]))
	}
	return strings.Join(parts, ", ")
}

func (p *phase) storedText() string {
	switch {
	case p.unknown != nil:
		return "unknown"
	case p.lost == 0 && p.surplus == 0:
		return "yes"
	}
	return fmt.Sprintf("no: about %.0f lost, %.0f more", p.lost, p.surplus)
}

// problems returns the targets that the phase has missed.
func (p *phase) problems(capacity, quotaCores float64) (all []string) {
	note := func(missed bool, format string, args ...any) {
		if missed {
			all = append(all, fmt.Sprintf(format, args...))
		}
	}
	share, p99 := p.acknowledgedPerSecond()/capacity, quantile(p.refusalTimes(), 0.99)
	note(share < leastOfCapacity, "%s %% of the capacity is acknowledged, want at least %v %%", figure(100*share), 100*leastOfCapacity)
	note(p99 > milliseconds(slowRefusal), "the p99 of refusals is %s ms, want at most %v", figure(p99), slowRefusal)
	note(len(p.quietFailures()) > 0, "pushes of the quiet tenant have failed (%s)", byCause(p.quietFailures()))
	note(p.lost > 0, "acknowledged profiles are not stored")
	note(p.doubled, "more is stored than was sent")
	note(p.unknown != nil, "the stored profiles cannot be read: %v", p.unknown)
	note(p.offeredPerSecond() < leastOfRate*p.perSecond, "the generator has offered only %s of %s pushes a second; lower -ingester-cores",
		figure(p.offeredPerSecond()), figure(p.perSecond))
	least := slices.Min(p.cores[2:])
	note(p.perSecond == 0 && least < leastOfQuota*quotaCores, "an ingester has used only %s of its %v cores, so the capacity is too low",
		figure(least), quotaCores)
	return all
}

// reportOverload takes the capacity from the first phase.
func reportOverload(b *bench, phases []*phase, quotaCores float64) {
	capacity := phases[0].acknowledgedPerSecond()
	rows := []string{tableHead("phase", "offered/s", "acknowledged/s", "% of capacity", "refusals", "refusal ms: p50, p99, max",
		"quiet tenant: failed", "stored = acknowledged", "cores: generator, distributor, ingesters")}
	for _, p := range phases {
		times, quiet := p.refusalTimes(), p.where(func(o outcome) bool { return o.tenant == quietTenant })
		rows = append(rows, tableRow(p.name, figure(p.offeredPerSecond()), figure(p.acknowledgedPerSecond()),
			figure(100*p.acknowledgedPerSecond()/capacity), p.refusalsByCause(),
			figureList(quantile(times, 0.5), quantile(times, 0.99), quantile(times, 1)),
			fmt.Sprint(len(p.quietFailures()), " of ", len(quiet)), p.storedText(), figureList(p.cores...)))
	}
	b.say("\n%s\n", strings.Join(rows, "\n"))
	for _, p := range phases {
		for _, problem := range p.problems(capacity, quotaCores) {
			b.fail("WRONG overload %s: %s", p.name, problem)
		}
	}
}

func figureList(values ...float64) string {
	var texts []string
	for _, v := range values {
		texts = append(texts, figure(v))
	}
	return strings.Join(texts, ", ")
}
