package main

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"
)

const (
	syntheticStacks    = 4000
	syntheticFunctions = 1500
	syntheticDepth     = 17  // roughly the mean
	novelOneIn         = 100 // samples
)

// A syntheticService has an invented program. Most samples repeat its stacks, and some have one that occurs only once.
type syntheticService struct {
	name    string
	seed    uint64
	program program
}

func newSyntheticService(name string, seed uint64) *syntheticService {
	s := &syntheticService{name: name, seed: seed}
	for i := range syntheticFunctions {
		name := fmt.Sprintf("github.com/example/shop/internal/package%d.(*Type%d).Method%d", i%40, i%300, i)
		s.program.functions = append(s.program.functions, function{name: name})
		s.program.locations = append(s.program.locations, location{mapping: -1, lines: []line{{function: i}}})
	}
	s.program.stacks = [][]int{{0, 1, 2, 3}}
	for r := randomFor(seed, name); len(s.program.stacks) < syntheticStacks; {
		s.program.stacks = append(s.program.stacks, s.newStack(r))
	}
	return s
}

// newStack shares its callers with a known stack.
func (s *syntheticService) newStack(r *rand.Rand) []int {
	known := s.program.stacks[r.IntN(len(s.program.stacks))]
	callers := known[r.IntN(len(known)):]
	calls := make([]int, 1+r.IntN(max(2*syntheticDepth-len(callers), 1)))
	for i := range calls {
		calls[i] = r.IntN(syntheticFunctions)
	}
	return slices.Concat(calls, callers)
}

func (s *syntheticService) upload(pod, tick, samples int, at time.Time) upload {
	podName := fmt.Sprint(s.name, "-", pod)
	p := &profile{sampleTypes: cpuTypes, periodType: cpuTime, period: cpuPeriod, duration: 10 * time.Second,
		functions: s.program.functions, locations: s.program.locations}
	r := randomFor(s.seed, podName, fmt.Sprint(tick))
	for range samples {
		// The product favours the first stacks.
		stack := s.program.stacks[r.IntN(syntheticStacks)*r.IntN(syntheticStacks)/syntheticStacks]
		if r.IntN(novelOneIn) == 0 {
			stack = s.newStack(r)
		}
		events := 1 + r.Int64N(4)*r.Int64N(4)
		p.samples = append(p.samples, sample{stack: stack, values: []int64{events, events * cpuPeriod}})
	}
	series := newSeries("__name__", "process_cpu", "service_name", s.name, "namespace", "shop", "pod", podName)
	return upload{series: series, pprof: encode(p, variation{}), at: at}
}
