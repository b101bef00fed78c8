package main

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"time"
)

// streamKinds are the profiles that a pod of a data set pushes.
var streamKinds = []struct {
	file, name string
	types      int
	events     float64 // mean of a profile; 600 CPU events are 40 % of a core
	novel      float64 // share of the samples whose stack was not captured
}{
	{"cpu", "process_cpu", 2, 600, 0.01},
	{"heap", "memory", 4, 400, 0.002},
	{"goroutine", "goroutine", 1, 0, 0.002},
	{"mutex", "mutex", 2, 150, 0.002},
	{"block", "block", 2, 400, 0.002},
}

// heapSampleBytes is the allocated size that a sample of Go's heap profiler stands for.
const heapSampleBytes = 512 << 10

// A template is a captured profile, with the share of the events of each sample.
type template struct {
	*profile
	kind   int // an index of streamKinds
	shares []float64
}

func newTemplate(p *profile, kind int) *template {
	k := streamKinds[kind]
	// A server may drop samples without symbols, which would change the totals.
	p.samples = slices.DeleteFunc(p.samples, func(s sample) bool {
		return len(s.stack) == 0 || slices.ContainsFunc(s.stack, func(l int) bool { return len(p.locations[l].lines) == 0 })
	})
	if len(p.samples) == 0 || len(p.sampleTypes) != k.types {
		abortf("a %s profile of the corpus has %d samples with symbols, and the types %v", k.file, len(p.samples), p.sampleTypes)
	}
	p.duration = usualInterval
	t, sum := &template{profile: p, kind: kind}, 0.0
	for _, s := range p.samples {
		weight := float64(max(s.values[0], 0))
		switch k.name {
		case "mutex", "block":
			weight = math.Sqrt(weight) // one or two stacks dominate a captured profile
		case "memory":
			weight = max(float64(s.values[1])/heapSampleBytes, 0.05)
		}
		t.shares, sum = append(t.shares, weight), sum+weight
	}
	for i := range t.shares {
		t.shares[i] /= max(sum, 1e-9)
	}
	return t
}

// A stream resamples a template for one pod.
type stream struct {
	template *template
	series   *series
	seed     uint64
	key      string
	offset   time.Duration // within a tick
	phase    float64       // of the load
	factors  []float64     // of each sample
}

func newStream(t *template, seed uint64, service, pod, version string) *stream {
	name := streamKinds[t.kind].name
	s := &stream{template: t, seed: seed, key: service + "/" + pod + "/" + name}
	// `__delta__` says that the values are differences already, as the SDKs send them.
	s.series = newSeries("__name__", name, "__delta__", "false", "service_name", service, "namespace", "prod", "pod", pod,
		"container", service, "node", fmt.Sprintf("node-%02d", randomFor(seed, pod, "node").IntN(12)),
		"cluster", "eu-west-1", "version", version)
	s.phase = randomFor(seed, service, pod, "phase").Float64() * 2 * math.Pi
	seconds := randomFor(seed, service, pod, "offset").Int64N(13000) / 1000
	s.offset = time.Duration(seconds*1000+137+int64(t.kind)*111) * time.Millisecond
	r := randomFor(seed, s.key, "pod")
	for range t.shares {
		factor := logNormal(r, 0.6)
		if r.Float64() < 0.12 {
			factor = 0 // code that this pod never runs
		}
		s.factors = append(s.factors, factor)
	}
	return s
}

// profile has a random subset of the captured stacks, with other values.
func (s *stream) profile(tick int) *profile {
	r := randomFor(s.seed, s.key, fmt.Sprint(tick))
	load := (1 + 0.35*math.Sin(float64(tick)/40*2*math.Pi+s.phase)) * logNormal(r, 0.15)
	captured, p := s.template.samples, *s.template.profile
	p.samples = nil
	for i, from := range captured {
		if s.factors[i] == 0 {
			continue
		}
		values := s.values(i, load, r)
		if values == [4]int64{} {
			continue
		}
		stack := from.stack
		if r.Float64() < streamKinds[s.template.kind].novel {
			stack = splice(r, stack, captured[r.IntN(len(captured))].stack)
		}
		p.samples = append(p.samples, sample{stack: stack, values: slices.Clone(values[:len(from.values)])})
	}
	return &p
}

// values draws those of one captured sample.
func (s *stream) values(i int, load float64, r *rand.Rand) (values [4]int64) {
	k, from, factor := streamKinds[s.template.kind], s.template.samples[i].values, s.factors[i]
	events := poisson(r, s.template.shares[i]*k.events*factor*load)
	switch k.name {
	case "process_cpu":
		values[0], values[1] = events, events*s.template.period
	case "memory":
		if events > 0 && from[0] > 0 {
			size := max(1, float64(from[1])/float64(from[0]))
			values[0] = max(1, int64(float64(events)*heapSampleBytes/size))
			values[1] = int64(float64(values[0]) * size)
		}
		if from[2] > 0 {
			values[2] = int64(math.Round(float64(from[2]) * factor * logNormal(r, 0.1)))
			values[3] = int64(float64(values[2]) * (float64(from[3]) / float64(from[2])))
		}
	case "goroutine":
		if values[0] = poisson(r, float64(from[0])*factor); from[0] == 1 {
			values[0] = 1
		}
	default:
		if events > 0 {
			delay := float64(from[1]) / max(1, float64(from[0]))
			values[0], values[1] = events, max(1, int64(float64(events)*delay*logNormal(r, 0.4)))
		}
	}
	return values
}

// splice returns the callers of one stack with the last one to three calls of another. Real programs keep showing
// new stacks, and a fixed set would flatter deduplication.
func splice(r *rand.Rand, callers, calls []int) []int {
	cut := r.IntN(len(callers))
	return slices.Concat(calls[:min(len(calls), 1+r.IntN(3))], callers[cut:])
}
