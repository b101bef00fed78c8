package main

import (
	"cmp"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"sort"
)

// binaryBytes is the size of the only mapping of a program.
const binaryBytes = 1 << 28

// A program is a set of weighted stacks, from which the profiles of a fleet are drawn.
type program struct {
	functions  []function
	locations  []location
	stacks     [][]int
	cumulative []float64 // weights
	lambdas    map[int]bool
	own        map[int]bool // the functions that have another name in each service
}

func (p *program) add(stack []int, weight float64) {
	if n := len(p.cumulative); n > 0 {
		weight += p.cumulative[n-1]
	}
	p.stacks, p.cumulative = append(p.stacks, stack), append(p.cumulative, weight)
}

// draw returns the index of a stack.
func (p *program) draw(r *rand.Rand) int {
	return sort.SearchFloat64s(p.cumulative, r.Float64()*p.cumulative[len(p.cumulative)-1])
}

// usualFunction returns the name of a function in the middle of a usual stack, and which stacks have it.
func (p *program) usualFunction(r *rand.Rand) (name string, inStack []bool) {
	stack := p.stacks[p.draw(r)]
	for _, l := range stack[len(stack)/2:] {
		if lines := p.locations[l].lines; len(lines) > 0 && !p.lambdas[lines[0].function] {
			name = p.functions[lines[0].function].name
			break
		}
	}
	return name, p.stacksWith(name)
}

func (p *program) stacksWith(name string) (inStack []bool) {
	for _, stack := range p.stacks {
		inStack = append(inStack, slices.ContainsFunc(stack, func(l int) bool {
			return slices.ContainsFunc(p.locations[l].lines, func(l line) bool { return p.functions[l.function].name == name })
		}))
	}
	return inStack
}

// programOrder fixes which service runs which program, because queries select the first service. Other programs of
// a corpus follow in alphabetical order.
var programOrder = []string{"webapp", "parca", "pyroscope-v1", "nethttp", "pyroscope-v2", "compiler"}

func orderedPrograms(c corpus) []string {
	rank := func(name string) uint { return uint(slices.Index(programOrder, name)) } // -1 becomes the largest
	names := c.programs()
	slices.SortStableFunc(names, func(a, b string) int { return cmp.Compare(rank(a), rank(b)) })
	return names
}

// capturedPrograms returns the stacks of CPU and of memory for each program of a corpus.
func capturedPrograms(c corpus) (programs [][2]*program) {
	for _, name := range orderedPrograms(c) {
		programs = append(programs, [2]*program{captured(c.profile(name, "cpu")), captured(c.profile(name, "heap"))})
	}
	return programs
}

// captured weighs each stack by its second value, which is CPU time or allocated bytes.
func captured(from *profile) *program {
	if len(from.sampleTypes) < 2 {
		abortf("a CPU or heap profile of the corpus has only the types %v", from.sampleTypes)
	}
	p := symbolsOf(from)
	for _, s := range from.samples {
		if len(s.stack) > 0 {
			p.add(s.stack, float64(s.values[1]))
		}
	}
	return p
}

// symbolsOf returns a program without stacks.
func symbolsOf(from *profile) *program {
	p := &program{}
	for _, f := range from.functions {
		p.functions = append(p.functions, function{f.name, f.name, f.file, f.startLine})
	}
	for _, l := range from.locations {
		p.locations = append(p.locations, location{address: l.address % binaryBytes, lines: l.lines})
	}
	return p
}

// inventJVM returns a service with 25,000 functions, 3 % of them lambdas, and 20,000 stacks of 100 to 140 frames:
// 60 frames of a framework, one of 200 endpoints, one of 10 paths in it, and one of 10 tails.
func inventJVM(r *rand.Rand) *program {
	const functions = 25000
	p := &program{lambdas: map[int]bool{}}
	for i := range functions {
		name := fmt.Sprintf("com/acme/module%d/service/Order%xHandler", i/400, mix(uint64(i/8))>>40)
		if i%33 == 0 {
			p.lambdas[i] = true
		} else {
			name = fmt.Sprintf("%s.process%x", name, mix(uint64(i))>>48)
		}
		p.functions = append(p.functions, function{name: name, systemName: name})
		p.locations = append(p.locations, location{lines: []line{{i, 20 + r.Uint64N(400)}}})
	}
	call := func(callers []int, frames int) (stack []int) {
		for range frames {
			stack = append(stack, int(functions*math.Pow(r.Float64(), 2)))
		}
		return append(stack, callers...)
	}
	framework := call(nil, 60)
	for e := range 200 {
		endpoint := call(framework, 28+r.IntN(20))
		for w := range 10 {
			path := call(endpoint, 10+r.IntN(14))
			for t := range 10 {
				p.add(call(path, 2+r.IntN(8)), 1/float64((e+1)*(w+1)*(t+1)))
			}
		}
	}
	return p
}
