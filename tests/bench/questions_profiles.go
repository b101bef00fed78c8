package main

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"
)

const (
	// A location of an endless program has this many variants, and an own function this many names.
	endlessVariants = 16
	endlessNames    = 4
	// slowerRank is the stack that the newer version of the large service runs more often.
	slowerRank   = 7
	eventsOfSpan = 2
)

// An endlessProgram has the rare stacks of addRareStacks, but calculates each from its rank. So their number has no
// limit, and grows with the square root of the events, however many pods there are.
type endlessProgram struct {
	siblings
	calleesOf map[int][][]int
}

func newEndlessProgram(cpu *profile) *endlessProgram {
	p := captured(cpu)
	p.markOwnCode()
	e := &endlessProgram{siblings: newSiblings(p, endlessNames), calleesOf: p.callees()}
	// With all variants in place, several goroutines can draw.
	for original := range cpu.locations {
		for variant := range endlessVariants {
			e.location(original, variant)
		}
	}
	return e
}

// drawRank gives half of the events a rank beyond the captured stacks.
func (e *endlessProgram) drawRank(r *rand.Rand) uint64 {
	if r.IntN(2) == 0 {
		return uint64(min(float64(len(e.stacks))/(1-r.Float64()), 1<<31))
	}
	return uint64(e.draw(r))
}

func (e *endlessProgram) stack(rank uint64) []int {
	if rank < uint64(len(e.stacks)) {
		return e.stacks[rank]
	}
	choose := func(salt uint64, n int) int { return int(mix(rank, salt) % uint64(n)) }
	callers := e.stacks[choose(1, len(e.stacks))]
	depth := choose(2, len(callers))
	choices := e.calleesOf[e.outerFunction(callers[depth])]
	return e.join(choices[choose(3, len(choices))], callers[depth+1:], choose(4, endlessVariants))
}

func routeName(number uint64) string { return fmt.Sprintf("GET /route/%03d", number) }

// spanOf returns the ids of a span of a profile, and of its trace. The first span has the number 1.
func spanOf(profileID, number uint64) (span uint64, trace string) {
	return mix(profileID, number), fmt.Sprintf("%016x%016x", mix(profileID, number, 1), mix(profileID, number, 2))
}

func (f *askedFleet) profileID(p pod, tick time.Time) uint64 {
	return mix(f.Seed, p.service, p.slot, uint64(tick.Sub(f.Yesterday)))
}

// encode returns a CPU profile with exactly the events of the recording.
func (f *askedFleet) encode(of recording) *pprof {
	program := f.programs[of.pod.service%uint64(len(f.programs))]
	id := f.profileID(of.pod, of.start.Truncate(usualInterval))
	s := shape{newBuilds: true}
	p := &profile{sampleTypes: cpuTypes, periodType: cpuTime, period: cpuPeriod, duration: of.duration - time.Duration(id%1e6),
		mappings: []mapping{s.mapping(of.pod)}, functions: program.functions, locations: program.locations}
	for events := f.drawEvents(program, of, id); len(events) > 0; {
		event, n := events[0], int64(0)
		for ; len(events) > 0 && events[0] == event; events = events[1:] {
			n++
		}
		rank, span := event>>32, uint64(uint32(event))
		drawn := sample{stack: program.stack(rank), values: []int64{n, n * cpuPeriod}}
		if span != 0 {
			drawn.span, drawn.traceID = spanOf(id, span)
		}
		if of.pod.service == largeNumber {
			drawn.spanName = f.endpointOf(rank, drawn.span)
		}
		p.samples = append(p.samples, drawn)
	}
	return encode(p, s.variation(program.program, of.pod))
}

// drawEvents returns sorted pairs of a rank and the number of a span. In the large service, a tenth have a span, and
// after the deploy a twelfth are in the slower stack.
func (f *askedFleet) drawEvents(program *endlessProgram, of recording, id uint64) []uint64 {
	r := rand.New(rand.NewPCG(f.Seed, id))
	events := make([]uint64, of.events)
	for i := range events {
		events[i] = program.drawRank(r) << 32
		switch {
		case of.pod.service != largeNumber:
		case i < of.events/10:
			events[i] |= uint64(1 + i/eventsOfSpan)
		case of.pod.deploy == newRelease && i >= of.events-of.events/12:
			events[i] = slowerRank << 32
		}
	}
	slices.Sort(events)
	return events
}

// endpointOf gives a name to each span, and to three fifths of the stacks outside of spans. The first names are the most frequent.
func (f *askedFleet) endpointOf(rank, span uint64) string {
	owner := mix(rank)
	if span != 0 {
		owner = 5 * (span >> 8)
	}
	if owner%5 >= 3 {
		return ""
	}
	return routeName(min(mix(owner, 1)%f.Endpoints, mix(owner, 2)%f.Endpoints))
}
