package main

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"
)

const (
	realPods   = 3   // of a busy service, one in each zone
	realEvents = 300 // of a CPU profile of 15 s, which is a fifth of a core
	// lastDeploy is the number of the newest deploy. Those of a hundred days before it also have three digits.
	lastDeploy = 250
)

// realKinds has, by kind, the events for each CPU event, and the share of them that have rare stacks.
var realKinds = []struct{ events, rare float64 }{{1, 0.5}, {0.67, 0.12}, {0.3, 0.01}, {0.1, 0.02}, {0.2, 0.02}}

// A realFleet draws the profiles of services that have their own code.
type realFleet struct {
	seed     uint64
	programs [][]*program // by captured program and kind; services take them in turn
	function string       // of a library; the CPU time in it is recorded
	watched  [][]bool     // by program: the CPU stacks with that function
}

func newRealFleet(c corpus, seed uint64) *realFleet {
	f := &realFleet{seed: seed}
	for _, name := range orderedPrograms(c) {
		var programs []*program
		for k, kind := range streamKinds {
			template := newTemplate(c.profile(name, kind.file), k)
			programs = append(programs, realProgram(template, realKinds[k].rare, randomFor(seed, name, kind.file)))
		}
		f.programs = append(f.programs, programs)
	}
	f.function = f.programs[0][kindCPU].hottestLibraryLeaf()
	for _, programs := range f.programs {
		f.watched = append(f.watched, programs[kindCPU].stacksWith(f.function))
	}
	return f
}

// A recording is the time in which a pod is profiled once.
type recording struct {
	pod      pod
	start    time.Time
	duration time.Duration
	events   int // of the CPU profile
}

func (f *realFleet) upload(of recording, k kind) upload {
	s := shape{real: true, newBuilds: true, events: of.events}
	number := of.pod.service % uint64(len(f.programs))
	program := f.programs[number][k]
	var watched []bool
	if k == kindCPU {
		watched = f.watched[number]
	}
	r := rand.New(rand.NewPCG(f.seed, mix(of.pod.id(), uint64(k), uint64(of.start.UnixNano()))))
	profile, watch := s.draw(program, k, watched, r)
	profile.duration = of.duration
	profile.mappings = []mapping{s.mapping(of.pod)}
	labels := append([]string{"__name__", streamKinds[k].name, "__delta__", "false"}, realLabels(of.pod)...)
	return upload{series: newSeries(labels...), pprof: encode(profile, s.variation(program, of.pod)), at: of.start, watch: watch}
}

// pushAll sends the profiles of each recording in one request, as fast as the server takes them.
func (f *realFleet) pushAll(s *server, recordings []recording, kinds []kind) {
	parallel(8, slices.Values(recordings), func(of recording) {
		var uploads []upload
		for _, k := range kinds {
			uploads = append(uploads, f.upload(of, k))
		}
		s.push(time.Time{}, uploads...)
	})
	s.checkAllAccepted()
}

// offset returns the time after each multiple of the interval at which the profiles of a slot start.
func offset(service, slot uint64) time.Duration { return time.Duration(2e6 + mix(service, slot)%996e6) }

func realServiceName(service uint64) string { return fmt.Sprintf("service-%04d", service) }

func realNamespace(service uint64) string { return fmt.Sprintf("team-%02d", service%20) }

func realZone(slot uint64) string { return fmt.Sprintf("eu-central-1%c", 'a'+rune(slot%3)) }

// realLabels returns twelve names and values in turn. So that fill can rename them, the values of a label are equally
// long, and within a service they are sorted by deploy and slot.
func realLabels(p pod) []string {
	service := realServiceName(p.service)
	return []string{"service_name", service, "container", service, "namespace", realNamespace(p.service),
		"cluster", "prod-eu-1", "region", "eu-central-1", "env", "production", "job", "kubernetes-pods",
		"zone", realZone(p.slot), "version", versionName(p.deploy),
		"pod", fmt.Sprintf("%s-%d%07x-%d%04x", service, p.deploy, mix(p.service, p.deploy)>>36, p.slot, p.id()>>48),
		"instance", fmt.Sprintf("10.%d.%d.%d:8080", p.deploy, 100+p.service%150, 100+p.service/150*realPods+p.slot),
		"node", fmt.Sprintf("node-%03d", (p.service*realPods+p.slot)%100)}
}

// renames has the new values of labels by the old ones.
type renames map[string]string

// add gives a pod the labels of another. The name of the service is also a part of those of its own functions.
func (r renames) add(from, to pod) {
	others := realLabels(to)
	for i, text := range realLabels(from) {
		if text != others[i] {
			r[text] = others[i]
		}
	}
}

// describe counts the functions in the CPU profiles of an hour of a service, for each program.
func (f *realFleet) describe(eventsOfHour int) string {
	var counts []string
	for _, programs := range f.programs {
		all, own := programs[kindCPU].countFunctions(eventsOfHour, randomFor(f.seed))
		counts = append(counts, fmt.Sprintf("%d (%d own)", all, own))
	}
	return "functions in an hour of CPU profiles of a service, by program: " + strings.Join(counts, ", ")
}
