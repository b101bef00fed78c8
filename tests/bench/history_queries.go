package main

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"time"
)

// offGrid moves a range off all steps, minutes and seconds. No profile starts within a second of its ends.
const offGrid = -(36*time.Minute + 18863*time.Millisecond)

// askAll starts the stopped server for each row.
func (h *history) askAll(s *server, length time.Duration, only *regexp.Regexp) {
	s.bench.say("\nranges of %v h; %v", length.Hours(), h)
	table := newColdTable(s, only, h.count(busy))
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

// exactly returns the check of an answer that has a sum or a count.
func (h *history) exactly(selected selection) func(reply) (string, error) {
	return func(r reply) (string, error) {
		got, err := r.decode()
		if want := h.expected(r.query, selected); err == nil && got.figure != want {
			err = fmt.Errorf("got %d, want %d", got.figure, want)
		}
		return "", err
	}
}

// ofPage returns the check of the replies of a page.
func (h *history) ofPage(selected selection) func(reply) (string, error) {
	return func(r reply) (string, error) {
		switch q := r.query; {
		case q.method == listSeries:
			return h.exactly(nil)(r)
		case q.method == quantities && q.profileType == "" && q.groupBy == "service_name":
			return h.exactly(selected)(r)
		}
		return h.costCheck(selected).verify(r)
	}
}

func inFirstZone(_, slot uint64) bool { return realZone(slot) == realZone(0) }

func inFirstService(service, _ uint64) bool { return service == 0 }

// pageRows has the recorded pages whose range is not longer than the given one.
func (h *history) pageRows(length time.Duration) (rows []coldRow) {
	v := visit{now: recordedTimeOn(h.End.Add(-day)), service: realServiceName(0), function: h.Function}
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
		{name: "service page, 7 d", length: 7 * day, selected: inFirstService, ofOneService: true},
		{name: "function page, 30 d", length: 30 * day, selected: inFirstService, ofOneService: true},
	} {
		if page.length > length {
			continue
		}
		row := coldRow{name: page.name, queries: v.page(page.name), ofOneService: page.ofOneService, verify: h.ofPage(page.selected)}
		if page.isRepeated {
			row.again = row.queries
		}
		rows = append(rows, row)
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
	step := time.Hour
	if onGrid.end.Sub(onGrid.start) < 4*day {
		step = 10 * time.Minute
	}
	aligned := query{method: timeSeries, groupBy: "service_name", step: step, start: onGrid.start, end: onGrid.end}
	unaligned := aligned.moved(offGrid)
	largest := unaligned
	largest.limit = 10
	pods := query{method: podValues, start: unaligned.start, end: unaligned.end}
	return []coldRow{
		{name: "SelectSeries by service, limit 10", queries: []query{largest}, verify: h.exactly(nil)},
		{name: "SelectSeries by service, aligned", queries: []query{aligned}, verify: h.exactly(nil)},
		{name: "SelectSeries by service, neither", queries: []query{unaligned}, verify: h.exactly(nil)},
		{name: "values of pod", queries: []query{pods}, verify: h.exactly(nil)},
	}
}

func (h *history) stackRows(onGrid query) []coldRow {
	graph := query{method: flameGraph, start: onGrid.start, end: onGrid.end, asJSON: true}
	inNamespace := func(service, _ uint64) bool { return realNamespace(service) == realNamespace(0) }
	var names []string
	for _, m := range h.services() {
		if inNamespace(m.number, 0) {
			names = append(names, realServiceName(m.number))
		}
	}
	namespace := graph
	namespace.matchers = fmt.Sprintf("namespace=%q", realNamespace(0))
	byName := graph
	byName.matchers = fmt.Sprintf("service_name=~%q", strings.Join(names, "|"))

	one := graph
	one.service = realServiceName(0)
	comparison := one
	comparison.method = compareHalves
	comparison.start = one.end.Add(-min(day, one.end.Sub(one.start)))
	// The days are copies, so the same hours would have the same samples.
	comparison.earlier = comparedDays*day + time.Hour
	ofOne := h.exactly(inFirstService)
	return []coldRow{
		{name: "flame graph of a namespace", queries: []query{namespace}, verify: h.exactly(inNamespace)},
		{name: "flame graph of its services by name", queries: []query{byName}, verify: h.exactly(inNamespace)},
		{name: "flame graph of one service", queries: []query{one}, ofOneService: true, verify: ofOne},
		{name: "comparison of one service, at most a day", queries: []query{comparison}, ofOneService: true, verify: ofOne},
	}
}
