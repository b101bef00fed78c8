package main

import (
	"fmt"
	"slices"
	"time"
)

// cpuPeriod is the time that a CPU event stands for, in nanoseconds.
const cpuPeriod = 10_000_000

// A profile is a pprof whose ids are replaced by indexes, and whose strings are resolved.
type profile struct {
	sampleTypes []valueType
	periodType  valueType
	period      int64
	duration    time.Duration
	samples     []sample
	mappings    []mapping
	locations   []location
	functions   []function
}

type valueType struct{ name, unit string }

var (
	cpuTime     = valueType{"cpu", "nanoseconds"}
	cpuTypes    = []valueType{{"samples", "count"}, cpuTime}
	goroutines  = valueType{"goroutine", "count"}
	lockTypes   = []valueType{{"contentions", "count"}, {"delay", "nanoseconds"}}
	memoryTypes = []valueType{{"alloc_objects", "count"}, {"alloc_space", "bytes"}, {"inuse_objects", "count"}, {"inuse_space", "bytes"}}
)

type sample struct {
	stack    []int // locations, leaf first
	values   []int64
	span     uint64
	endpoint string // a label, unless it is empty
	spanName string // the same
	traceID  string // the same
}

type mapping struct {
	start, limit, offset uint64
	file, buildID        string
	has                  [4]bool // functions, file names, line numbers, inlined frames
}

type location struct {
	mapping int // -1 if there is none
	address uint64
	lines   []line
}

type line struct {
	function int
	number   uint64
}

type function struct {
	name, systemName, file string
	startLine              uint64
}

// cpuNanos returns the CPU time of all samples, which is 0 in other kinds of profiles.
func (p *profile) cpuNanos() (total int64) {
	for i, t := range p.sampleTypes {
		if t == cpuTime {
			for _, s := range p.samples {
				total += s.values[i]
			}
		}
	}
	return total
}

// decodeProfile reads an uncompressed pprof. It ignores the labels of samples.
func decodeProfile(b []byte) (*profile, error) {
	var err error
	top := parseMessage(b, &err)
	texts := top.strings(6)
	text := func(m message, id int) string {
		if i := m.number(id); i < uint64(len(texts)) {
			return texts[i]
		}
		err = fmt.Errorf("string %d is not in the table", m.number(id))
		return ""
	}
	index := func(of map[uint64]int, id uint64) int {
		i, known := of[id]
		if !known {
			err = fmt.Errorf("id %d is not defined", id)
		}
		return i
	}
	typeOf := func(m message) valueType { return valueType{text(m, 1), text(m, 2)} }

	p := &profile{periodType: typeOf(top.message(11)), period: int64(top.number(12)), duration: time.Duration(top.number(10))}
	for _, m := range top.messages(1) {
		p.sampleTypes = append(p.sampleTypes, typeOf(m))
	}
	mappings, functions, locations := map[uint64]int{0: -1}, map[uint64]int{}, map[uint64]int{}
	for i, m := range top.messages(3) {
		mappings[m.number(1)] = i
		has := [4]bool{m.number(7) != 0, m.number(8) != 0, m.number(9) != 0, m.number(10) != 0}
		p.mappings = append(p.mappings, mapping{m.number(2), m.number(3), m.number(4), text(m, 5), text(m, 6), has})
	}
	for i, m := range top.messages(5) {
		functions[m.number(1)] = i
		p.functions = append(p.functions, function{text(m, 2), text(m, 3), text(m, 4), m.number(5)})
	}
	for i, m := range top.messages(4) {
		locations[m.number(1)] = i
		l := location{mapping: index(mappings, m.number(2)), address: m.number(3)}
		for _, m := range m.messages(4) {
			l.lines = append(l.lines, line{index(functions, m.number(1)), m.number(2)})
		}
		p.locations = append(p.locations, l)
	}
	for _, m := range top.messages(2) {
		var s sample
		for _, id := range m.numbers(1) {
			s.stack = append(s.stack, index(locations, id))
		}
		for _, v := range m.numbers(2) {
			s.values = append(s.values, int64(v))
		}
		if len(s.values) != len(p.sampleTypes) {
			err = fmt.Errorf("a sample has %d values for %d types", len(s.values), len(p.sampleTypes))
		}
		p.samples = append(p.samples, s)
	}
	return p, err
}

// storedTypes returns the number of sample types that have a value. A server keeps no series for the others.
func (p *profile) storedTypes() (count int) {
	for column := range p.sampleTypes {
		if slices.ContainsFunc(p.samples, func(s sample) bool { return s.values[column] != 0 }) {
			count++
		}
	}
	return count
}
