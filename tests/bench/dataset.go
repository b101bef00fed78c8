package main

import (
	"cmp"
	"fmt"
	"runtime"
	"slices"
	"strings"
	"time"
)

// A size describes a data set. In each tick, each pod pushes five kinds of profiles.
type size struct{ services, pods, ticks int }

var sizes = map[string]size{
	"tiny":   {2, 2, 10},   // 200 profiles
	"small":  {4, 5, 20},   // 2,000 profiles
	"medium": {5, 4, 200},  // 20,000 profiles
	"large":  {10, 2, 800}, // 80,000 profiles
}

// A dataset has encoded profiles in memory, so that pushing them costs little.
type dataset struct {
	services   []string
	start, end time.Time
	uploads    []upload // ordered by time
}

// generate returns the same bytes for the same corpus, size and seed.
func generate(c corpus, size size, seed uint64, end time.Time) *dataset {
	d := &dataset{start: end.Add(-time.Duration(size.ticks) * usualInterval), end: end}
	var streams []*stream
	programs := c.programs()
	for i := range size.services {
		program, round := programs[i%len(programs)], i/len(programs)
		service := program
		if round > 0 {
			service = fmt.Sprint(program, "-", round+1)
		}
		d.services = append(d.services, service)
		for k := range streamKinds {
			captured := c.profile(program, streamKinds[k].file)
			if round > 0 {
				renameModules(captured, service)
			}
			template := newTemplate(captured, k)
			for p := range size.pods {
				set, suffix := randomFor(seed, service, "rs").Uint32(), randomFor(seed, service, fmt.Sprint(p), "name").Uint32()
				pod := fmt.Sprintf("%s-%08x-%05x", service, set, suffix&0xfffff)
				streams = append(streams, newStream(template, seed, service, pod, fmt.Sprintf("v1.%d.%d", i, p%2)))
			}
		}
	}
	slices.Sort(d.services)
	slices.SortStableFunc(streams, func(a, b *stream) int { return cmp.Compare(a.offset, b.offset) })
	d.uploads = make([]upload, size.ticks*len(streams))
	parallel(runtime.GOMAXPROCS(0), upTo(len(d.uploads)), func(i int) {
		tick, s := i/len(streams), streams[i%len(streams)]
		at := d.start.Add(time.Duration(tick)*usualInterval + s.offset)
		d.uploads[i] = upload{series: s.series, pprof: encode(s.profile(tick), variation{}), at: at}
	})
	return d
}

// renameModules gives a service that reuses a program its own application code. Libraries stay the same.
func renameModules(p *profile, service string) {
	own := "github.com/acme/" + service
	r := strings.NewReplacer("cmd/compile/internal", own, "github.com/grafana/pyroscope", own, "github.com/parca-dev/parca", own)
	for i, f := range p.functions {
		p.functions[i] = function{r.Replace(f.name), r.Replace(f.systemName), r.Replace(f.file), f.startLine}
	}
}

func (d *dataset) String() string {
	var deflated, inflated, samples int
	for _, u := range d.uploads {
		deflated, inflated, samples = deflated+len(u.pprof.deflated), inflated+int(u.pprof.size), samples+u.pprof.samples
	}
	n := len(d.uploads)
	return fmt.Sprintf("%d profiles of %d services over %v; each has %d bytes compressed, %d inflated, and %d samples",
		n, len(d.services), d.end.Sub(d.start), deflated/n, inflated/n, samples/n)
}

// queries cover the whole data set, unless their name says otherwise.
func (d *dataset) queries() []query {
	one := d.services[len(d.services)/2]
	list := []query{
		{name: "flame graph, 1 service", method: flameGraph, service: one},
		{name: "flame graph, all services", method: flameGraph},
		{name: "time series by pod", method: timeSeries, groupBy: "pod", step: usualInterval},
		{name: "pprof, 1 service", method: exportPprof, service: one},
		{name: "difference of two halves", method: diffHalves, service: one},
		{name: "render, 1 service, 15 min", method: render, service: one, start: d.end.Add(-15 * time.Minute)},
		{name: "label values", method: podValues},
		{name: "series list", method: listSeries},
	}
	for i := range list {
		if list[i].end = d.end; list[i].start.Before(d.start) {
			list[i].start = d.start
		}
	}
	return list
}
