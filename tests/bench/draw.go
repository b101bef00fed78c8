package main

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
)

// draw returns a profile without a mapping. watched says which stacks count as inside of a function; it may be nil.
func (s *shape) draw(from *program, k kind, watched []bool, r *rand.Rand) (*profile, watch) {
	p := &profile{sampleTypes: cpuTypes, periodType: cpuTime, period: cpuPeriod, duration: usualInterval,
		functions: from.functions, locations: from.locations}
	switch {
	case k == kindMemory:
		p.sampleTypes, p.periodType = memoryTypes, valueType{"space", "bytes"}
	case k == kindGoroutine:
		p.sampleTypes, p.periodType = []valueType{goroutines}, goroutines
	case k == kindMutex || k == kindBlock:
		p.sampleTypes, p.periodType = lockTypes, lockTypes[0]
	case !s.memory && !s.real:
		p.sampleTypes = []valueType{cpuTime}
	}
	// An event is a stack and a span. With the trait spans, four in five have one, and in a real fleet one in four.
	// A span has about two events.
	events, salt := make([]uint64, s.eventsOf(k)), r.Uint64()
	for i := range events {
		events[i] = uint64(from.draw(r)) << 32
		if span := 1 + r.Uint64N(uint64(len(events)*2/5+1)); s.spans && i%5 > 0 {
			events[i] |= span
		} else if s.real && k == kindCPU && i%4 == 0 {
			events[i] |= uint64(1 + i/8)
		}
	}
	slices.Sort(events)
	var w watch
	for len(events) > 0 {
		stack, span, n := events[0]>>32, uint64(uint32(events[0])), int64(0)
		for first := events[0]; len(events) > 0 && events[0] == first; events = events[1:] {
			n++
		}
		values := drawValues(k, stack, n, r)
		if span != 0 {
			if span = mix(salt, span); w.span == 0 || w.span == span {
				w.span, w.inSpan = span, w.inSpan+n*cpuPeriod
			}
		}
		if watched != nil && watched[stack] {
			w.inFunction += n * cpuPeriod
		}
		p.samples = append(p.samples, sample{stack: from.stacks[stack], values: values[len(values)-len(p.sampleTypes):], span: span})
	}
	return p, w
}

func (s *shape) eventsOf(k kind) int {
	if s.real {
		return int(math.Ceil(float64(s.events) * realKinds[k].events))
	}
	return s.events
}

// drawValues returns those of a sample with n events.
func drawValues(k kind, stack uint64, n int64, r *rand.Rand) []int64 {
	switch k {
	case kindCPU:
		return []int64{n, n * cpuPeriod}
	case kindMemory:
		objects := int64(1 + mix(stack)%4096)
		return []int64{n * objects, n * (1<<19 + objects), (n/4 + 1) * objects, (n/4 + 1) * (1<<19 + objects)}
	case kindGoroutine:
		return []int64{n}
	}
	usualDelay := float64(int64(1000) << (mix(stack) % 16))
	return []int64{n, 1 + int64(float64(n)*usualDelay*logNormal(r, 0.4))}
}

// build returns the number of the build that a pod runs.
func (s *shape) build(p pod) uint64 {
	if s.newBuilds {
		return p.deploy
	}
	return 0
}

func (s *shape) mapping(p pod) mapping {
	var start uint64
	if s.aslr {
		start = 0x550000000000 + p.id()>>36<<12
	}
	return mapping{start: start, limit: start + binaryBytes, file: "/app/server",
		buildID: fmt.Sprintf("%040x", mix(p.service, s.build(p))), has: [4]bool{!s.native}}
}

// variation returns how the symbols of a pod differ from those of its program.
func (s *shape) variation(of *program, p pod) variation {
	start, build := s.mapping(p).start, s.build(p)
	// Each build moves all addresses, and one function in fifty by three lines.
	shift := func(function int) uint64 { return 3 * ((build + mix(uint64(function))%50) / 50) }
	module := "github.com/acme/" + realServiceName(p.service) + "/"
	var lines []line
	return variation{
		location: func(l location) location {
			lines = lines[:0]
			for _, old := range l.lines {
				if !s.native {
					lines = append(lines, line{old.function, old.number + shift(old.function)})
				}
			}
			return location{address: start + l.address + 64*build, lines: lines}
		},
		function: func(i int, f function) function {
			if f.startLine += shift(i); of.lambdas[i] {
				h := mix(uint64(i))
				if s.podLambdas {
					h = mix(h, p.id())
				}
				f.name = fmt.Sprintf("%s$$Lambda$%d/0x00007f%010x.apply", f.name, h%4000, h>>24)
				f.systemName = f.name
			}
			if of.own[i] {
				f.name = module + f.name
				f.systemName = f.name
				f.file = module + f.file
			}
			return f
		},
	}
}
