package main

import (
	"fmt"
	"runtime"
	"time"
)

// busyEvents are those of a CPU profile of 15 s, which is two thirds of a core.
const busyEvents = 1000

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
	uploads    []upload // ordered by tick
}

// generate returns the same bytes for the same corpus, size and seed. The services are those of the real fleet.
func generate(c corpus, size size, seed uint64, end time.Time) *dataset {
	d := &dataset{start: end.Add(-time.Duration(size.ticks) * usualInterval), end: end}
	var pods []pod
	for service := range uint64(size.services) {
		d.services = append(d.services, realServiceName(service))
		for slot := range uint64(size.pods) {
			pods = append(pods, pod{service: service, slot: slot, deploy: lastDeploy})
		}
	}
	fleet, kinds := newRealFleet(c, seed), (&shape{real: true}).kinds()
	d.uploads = make([]upload, size.ticks*len(pods)*len(kinds))
	parallel(runtime.GOMAXPROCS(0), upTo(len(d.uploads)), func(i int) {
		number := i / len(kinds)
		tick, p := number/len(pods), pods[number%len(pods)]
		start := d.start.Add(time.Duration(tick)*usualInterval + offset(p.service, p.slot))
		d.uploads[i] = fleet.upload(recording{pod: p, start: start, duration: usualInterval, events: busyEvents}, kinds[i%len(kinds)])
	})
	return d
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
