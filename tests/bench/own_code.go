package main

import (
	"hash/crc32"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
)

// siblingSuffixes make several own functions of each captured one, because the corpus has small programs.
var siblingSuffixes = []string{"", "Batch", "Slow", "Retry", "Cached"}

// A siblings finds the variants of the locations of a program, and adds them on their first use.
type siblings struct {
	*program
	names                  int // of an own function. Further variants repeat them, with other lines
	ofLocation, ofFunction map[[2]int]int
}

func newSiblings(p *program, names int) siblings {
	return siblings{program: p, names: names, ofLocation: map[[2]int]int{}, ofFunction: map[[2]int]int{}}
}

// realProgram returns the stacks of a template with own code, and with a tail of rare stacks for a share of the events.
func realProgram(t *template, rareShare float64, r *rand.Rand) *program {
	p := symbolsOf(t.profile)
	p.markOwnCode()
	for i, s := range t.samples {
		p.add(s.stack, t.shares[i]*(1-rareShare))
	}
	p.addRareStacks(rareShare, r)
	return p
}

// markOwnCode takes a third of the functions outside of the runtime, and removes the module from their names.
func (p *program) markOwnCode() {
	p.own = map[int]bool{}
	for i, f := range p.functions {
		isChosen := mix(uint64(crc32.ChecksumIEEE([]byte(f.name))))%3 == 0
		if !isChosen || strings.Contains(f.name, "runtime") || !strings.Contains(f.name, ".") {
			continue
		}
		withoutTypes, _, _ := strings.Cut(f.name, "[")
		f.name = f.name[strings.LastIndex(withoutTypes, "/")+1:]
		f.file = f.file[strings.LastIndex(f.file, "/")+1:]
		p.functions[i] = f
		p.own[i] = true
	}
}

// addRareStacks joins pairs of captured stacks at a common function. That function and the leaf become siblings.
// The weights fall with the rank, so that new stacks keep appearing for hours.
func (p *program) addRareStacks(share float64, r *rand.Rand) {
	const stacksOfAllEvents = 200_000
	captured := slices.Clone(p.stacks)
	callees := p.callees()
	s := newSiblings(p, len(siblingSuffixes))
	count := math.Ceil(share * stacksOfAllEvents)
	for rank := 0.0; rank < count; rank++ {
		callers := captured[r.IntN(len(captured))]
		depth := r.IntN(len(callers))
		choices := callees[p.outerFunction(callers[depth])]
		stack := s.join(choices[r.IntN(len(choices))], callers[depth+1:], r.IntN(len(siblingSuffixes)))
		p.add(stack, share*(math.Cbrt((rank+1)/count)-math.Cbrt(rank/count)))
	}
}

// callees returns, by function, the parts of the stacks from the leaf to it.
func (p *program) callees() map[int][][]int {
	callees := map[int][][]int{}
	for _, stack := range p.stacks {
		for depth, l := range stack {
			callees[p.outerFunction(l)] = append(callees[p.outerFunction(l)], stack[:depth+1])
		}
	}
	return callees
}

// outerFunction returns the function into which the others of a location are inlined.
func (p *program) outerFunction(location int) int {
	lines := p.locations[location].lines
	return lines[len(lines)-1].function
}

// join returns a new stack, in which the leaf is a variant. So is the last of the calls, if it is own code.
func (s siblings) join(calls, callers []int, variant int) []int {
	stack := slices.Concat(calls, callers)
	if joint := len(calls) - 1; joint > 0 && s.own[s.outerFunction(stack[joint])] {
		stack[joint] = s.location(stack[joint], variant%s.names)
	}
	stack[0] = s.location(stack[0], variant)
	return stack
}

// location returns one with another address and other lines, in the siblings of its own functions.
func (s siblings) location(original, variant int) int {
	if variant == 0 {
		return original
	}
	key := [2]int{original, variant}
	if _, known := s.ofLocation[key]; !known {
		l := location{address: s.locations[original].address + uint64(variant)}
		for _, old := range s.locations[original].lines {
			l.lines = append(l.lines, line{s.function(old.function, variant%s.names), old.number + uint64(variant)})
		}
		s.ofLocation[key] = len(s.locations)
		s.locations = append(s.locations, l)
	}
	return s.ofLocation[key]
}

func (s siblings) function(original, variant int) int {
	if variant == 0 || !s.own[original] {
		return original
	}
	key := [2]int{original, variant}
	if _, known := s.ofFunction[key]; !known {
		f := s.functions[original]
		f.name += siblingSuffixes[variant]
		s.ofFunction[key] = len(s.functions)
		s.own[len(s.functions)] = true
		s.functions = append(s.functions, f)
	}
	return s.ofFunction[key]
}

// hottestLibraryLeaf returns the function outside of the own code in which most events end.
func (p *program) hottestLibraryLeaf() string {
	weights := make([]float64, len(p.functions))
	before := 0.0
	for i, stack := range p.stacks {
		if leaf := p.locations[stack[0]].lines[0].function; !p.own[leaf] {
			weights[leaf] += p.cumulative[i] - before
		}
		before = p.cumulative[i]
	}
	return p.functions[slices.Index(weights, slices.Max(weights))].name
}

// countFunctions draws events, and counts the names in their stacks.
func (p *program) countFunctions(events int, r *rand.Rand) (all, own int) {
	isUsed := make([]bool, len(p.locations))
	for range events {
		for _, l := range p.stacks[p.draw(r)] {
			isUsed[l] = true
		}
	}
	names := map[string]bool{}
	for i, l := range p.locations {
		for _, line := range l.lines {
			if name := p.functions[line.function].name; isUsed[i] && !names[name] {
				names[name] = true
				if p.own[line.function] {
					own++
				}
			}
		}
	}
	return len(names), own
}
