package main

import (
	"bytes"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"time"
)

const phaseMinutes = int(stagedPhase / time.Minute)

// A minute has what a staged process has sent for it, by the name of the profile.
type minute map[string][]minuteSample

type minuteSample struct {
	stack  int // an index of the stacks of a minuteStock
	values []int64
}

// A minuteStock cuts the recordings of one runtime into minutes, and adds minutes up to longer profiles. That gives a
// long history the stacks and the noise of real processes.
type minuteStock struct {
	recordings *stagedRecordings
	runtime    string
	minutes    map[string][]minute // by recording
	headers    map[string]*profile // by name: one with its types
	functions  indexed[function]
	locations  indexed[location]
	stacks     indexed[[]int]
}

// An indexed list has each value once.
type indexed[T any] struct {
	values  []T
	indexes map[string]int
}

func (l *indexed[T]) add(value T) int {
	key := fmt.Sprint(value)
	if _, known := l.indexes[key]; !known {
		if l.indexes == nil {
			l.indexes = map[string]int{}
		}
		l.indexes[key], l.values = len(l.values), append(l.values, value)
	}
	return l.indexes[key]
}

func newMinuteStock(r *stagedRecordings, runtime string) *minuteStock {
	return &minuteStock{recordings: r, runtime: runtime, minutes: map[string][]minute{}, headers: map[string]*profile{}}
}

// between returns the minutes in [from, until) of each recording.
func (m *minuteStock) between(from, until int, recordings ...string) (minutes []minute) {
	for _, name := range recordings {
		if m.minutes[name] == nil {
			m.minutes[name] = m.read(m.runtime + "-" + name)
		}
		minutes = append(minutes, m.minutes[name][from:until]...)
	}
	return minutes
}

// read takes a job as one minute.
func (m *minuteStock) read(recording string) []minute {
	pod := m.recordings.pods[recording]
	minutes := make([]minute, len(pod.Phases)*phaseMinutes)
	for i := range minutes {
		minutes[i] = minute{}
	}
	r := randomFor(0, recording)
	for _, u := range m.recordings.uploadsOf(recording) {
		end := max(1, int(u.end().Sub(time.UnixMilli(pod.StartMs)).Round(time.Minute)/time.Minute))
		for _, file := range u.files() {
			p := must(decodeProfile(file))
			name := profileName(p, u)
			if end > len(minutes) || len(p.samples) == 0 || minutes[end-1][name] != nil {
				continue // the rest after the last phase
			}
			m.headers[name] = p
			length := min(end, max(1, int(p.duration.Round(time.Minute)/time.Minute)))
			for _, s := range p.samples {
				stack := m.stackOf(p, s)
				if name != "process_cpu" || length == 1 {
					minutes[end-1][name] = append(minutes[end-1][name], minuteSample{stack, s.values})
					continue
				}
				// The SDK for Go often sends two minutes of CPU time in one profile.
				for range s.values[0] {
					into := minutes[end-1-r.IntN(length)]
					into[name] = append(into[name], minuteSample{stack, []int64{1, p.period}})
				}
			}
		}
	}
	return minutes
}

// profileName returns the label __name__ that a server gives to the profile.
func profileName(p *profile, u recordedUpload) string {
	switch last := p.sampleTypes[len(p.sampleTypes)-1]; {
	case p.periodType.name == "wall":
		return "wall"
	case last == cpuTime:
		return "process_cpu"
	case last.name == "inuse_space":
		return "memory"
	case last == goroutines:
		return "goroutine"
	case bytes.Contains(u.Body, []byte("block_duration")):
		return "block"
	default:
		return "mutex"
	}
}

func (m *minuteStock) stackOf(p *profile, s sample) int {
	var stack []int
	for _, at := range s.stack {
		l := location{mapping: -1}
		for _, one := range p.locations[at].lines {
			l.lines = append(l.lines, line{m.functions.add(p.functions[one.function]), one.number})
		}
		stack = append(stack, m.locations.add(l))
	}
	return m.stacks.add(stack)
}

// sum adds up the rates of the minutes. Gauges are those of the last one.
func (m *minuteStock) sum(name string, minutes []minute, duration time.Duration) *profile {
	header := m.headers[name]
	p := &profile{sampleTypes: header.sampleTypes, periodType: header.periodType, period: header.period, duration: duration,
		functions: m.functions.values, locations: m.locations.values}
	places := map[int]int{}
	for i, one := range minutes {
		for _, s := range one[name] {
			for column, t := range p.sampleTypes {
				isGauge := t == goroutines || strings.HasPrefix(t.name, "inuse_")
				if s.values[column] == 0 || isGauge && i < len(minutes)-1 {
					continue
				}
				if _, known := places[s.stack]; !known {
					places[s.stack] = len(p.samples)
					p.samples = append(p.samples, sample{stack: m.stacks.values[s.stack], values: make([]int64, len(s.values))})
				}
				p.samples[places[s.stack]].values[column] += s.values[column]
			}
		}
	}
	return p
}

// A drawnPeriod is the time for which a pod sends one profile of each name.
type drawnPeriod struct {
	service, pod, version string
	start                 time.Time
	duration              time.Duration
	minutes               []minute
}

func (m *minuteStock) push(s *server, d drawnPeriod) {
	var uploads []upload
	for _, name := range slices.Sorted(maps.Keys(m.headers)) {
		if p := m.sum(name, d.minutes, d.duration); len(p.samples) > 0 {
			labels := newSeries("__name__", name, "__delta__", "false", "service_name", d.service, "pod", d.pod, "version", d.version)
			uploads = append(uploads, upload{series: labels, pprof: encode(p, variation{}), at: d.start})
		}
	}
	s.push(time.Time{}, uploads...)
}

func anyOf(minutes []minute, r *rand.Rand) minute { return minutes[r.IntN(len(minutes))] }
