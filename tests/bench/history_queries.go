package main

import (
	"fmt"
	"slices"
	"strings"
	"syscall"
	"time"
)

// offGrid moves a range off all steps, minutes and seconds. No profile starts within a second of its ends.
const offGrid = -(36*time.Minute + 18863*time.Millisecond)

// mostDeployed is the number of services whose deploys the first page shows at most.
const mostDeployed = 20

// askAll starts the stopped server for each row.
func (h *history) askAll(s *server, length time.Duration, options coldOptions) {
	s.bench.say("\nranges of %v h; %v", length.Hours(), h)
	table := newColdTable(s, options, h.count(busy))
	for _, row := range h.rows(length) {
		table.ask(row)
	}
	s.stop(syscall.SIGTERM)
}

// rows have ranges that end within a compacted day.
func (h *history) rows(length time.Duration) []coldRow {
	end := h.End.Add(-6 * time.Hour)
	onGrid := query{start: end.Add(-length), end: end}
	return slices.Concat(h.pageRows(length), h.costRows(onGrid), h.grafanaRows(onGrid), h.stackRows(onGrid))
}

func (q query) moved(by time.Duration) query {
	q.start = q.start.Add(by)
	q.end = q.end.Add(by)
	return q
}

func inFirstZone(_, slot uint64) bool { return realZone(slot) == realZone(0) }

func inFirstService(service, _ uint64) bool { return service == 0 }

// pageRows has the recorded pages whose range is not longer than the given one.
func (h *history) pageRows(length time.Duration) (rows []coldRow) {
	v := visit{now: recordedTimeOn(h.End.Add(-day)), service: realServiceName(0), function: h.Function}
	for _, m := range h.services()[:min(len(h.services()), mostDeployed)] {
		v.deployed = append(v.deployed, realServiceName(m.number))
	}
	for _, page := range []struct {
		name                     string
		length                   time.Duration
		selected                 selection
		isRepeated, ofOneService bool
	}{
		{name: "first page, 24 h", length: day},
		{name: "first page, 30 d", length: 30 * day},
		{name: "first page of one zone, 30 d", length: 30 * day, selected: inFirstZone},
		{name: "Costs page, 30 full days", length: 30 * day, isRepeated: true},
		{name: "Costs page, 30 d", length: 30 * day, isRepeated: true},
		{name: "Go service page, 7 d", length: 7 * day, selected: inFirstService, ofOneService: true},
		{name: "wide Go service page, 7 d", length: 7 * day, selected: inFirstService, ofOneService: true},
		{name: "memory page, 7 d", length: 7 * day, selected: inFirstService, ofOneService: true},
		{name: "Compare page, 7 d against the 7 d before", length: 7 * day, selected: inFirstService, ofOneService: true},
		{name: "function page, 30 d", length: 30 * day, selected: inFirstService, ofOneService: true},
	} {
		if page.length > length {
			continue
		}
		rows = append(rows, coldRow{name: page.name, queries: v.page(page.name), isRepeated: page.isRepeated,
			ofOneService: page.ofOneService, verify: h.ofPage(page.selected)})
	}
	return rows
}

func (h *history) costRows(onGrid query) []coldRow {
	verify := h.costCheck(nil).verify
	libraries := query{method: costs, groupBy: "library", round: true, start: onGrid.start, end: onGrid.end}
	functions := libraries.moved(offGrid)
	functions.groupBy = "function"
	functions.limit = 300
	functions.earlier = comparedDays * day
	return []coldRow{
		{name: "costs by function, unaligned", queries: []query{functions}, verify: verify},
		{name: "costs by library", queries: []query{libraries}, verify: verify},
	}
}

func (h *history) grafanaRows(onGrid query) []coldRow {
	// A panel of Grafana has some hundreds of points.
	step := 2 * time.Hour
	if onGrid.end.Sub(onGrid.start) < 4*day {
		step = 10 * time.Minute
	}
	aligned := query{method: timeSeries, groupBy: "service_name", step: step, start: onGrid.start, end: onGrid.end}
	unaligned := aligned.moved(offGrid)
	largest := unaligned
	largest.limit = 10
	heap := unaligned
	heap.profileType = heapProfileType
	heap.asGrafana = true
	rates := unaligned
	rates.asGrafana = true
	panel := unaligned
	panel.groupBy = ""
	pods := query{method: podValues, start: unaligned.start, end: unaligned.end}
	return []coldRow{
		{name: "Grafana's series by service, CPU time", queries: []query{unaligned}, verify: h.exactly(nil)},
		{name: "Grafana's series by service, rates", queries: []query{rates}, verify: h.verifyGauges},
		{name: "Grafana's series by service, heap", queries: []query{heap}, verify: h.verifyGauges},
		{name: "Grafana's series by service, limit 10", queries: []query{largest}, verify: h.exactly(nil)},
		{name: "Grafana's series by service, aligned", queries: []query{aligned}, verify: h.exactly(nil)},
		{name: "Drilldown's first screen", queries: drilldownPage(panel, h.busyNames(drilldownPanels)), verify: h.verifyPanel},
		{name: "values of pod", queries: []query{pods}, verify: h.exactly(nil)},
	}
}

// busyNames returns the names of the first busy services, or of all if there are fewer.
func (h *history) busyNames(limit int) (names []string) {
	for _, m := range h.services() {
		if m.role == busy && len(names) < limit {
			names = append(names, realServiceName(m.number))
		}
	}
	return names
}

func (h *history) stackRows(onGrid query) []coldRow {
	graph := query{method: flameGraph, start: onGrid.start, end: onGrid.end, asJSON: true}
	inNamespace := func(service, _ uint64) bool { return realNamespace(service) == realNamespace(0) }
	namespace := graph
	namespace.matchers = fmt.Sprintf("namespace=%q", realNamespace(0))

	names := h.busyNames(5)
	inFive := func(service, _ uint64) bool { return slices.Contains(names, realServiceName(service)) }
	five := graph
	five.matchers = fmt.Sprintf("service_name=~%q", strings.Join(names, "|"))

	one := graph
	one.service = realServiceName(0)
	return []coldRow{
		{name: "flame graph of a namespace", queries: []query{namespace}, verify: h.exactly(inNamespace)},
		{name: "flame graph of five services", queries: []query{five}, ofOneService: true, verify: h.exactly(inFive)},
		{name: "flame graph of one service", queries: []query{one}, ofOneService: true, verify: h.exactly(inFirstService)},
	}
}
