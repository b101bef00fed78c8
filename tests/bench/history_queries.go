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

// timelineStep returns the step of the web UI for a range of at least an hour.
func timelineStep(length time.Duration) time.Duration {
	for _, seconds := range []time.Duration{30, 60, 120, 300, 600, 900, 1800, 3600, 7200, 21600, 43200} {
		if length <= 150*seconds*time.Second {
			return seconds * time.Second
		}
	}
	return day
}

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
	return slices.Concat(h.costRows(onGrid), h.firstPageRows(onGrid), h.grafanaRows(onGrid), h.stackRows(onGrid))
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

func (h *history) costRows(onGrid query) []coldRow {
	verify := costCheck{cores: h.cores, function: h.Function, tolerance: 0.001, knowsEarlier: true}.verify
	page := func(q query) [][]query { return together(costsPage(q.start, q.end)...) }
	first := onGrid.moved(offGrid)
	libraries := query{method: costs, groupBy: "library", round: true, start: onGrid.start, end: onGrid.end}
	return []coldRow{
		{name: "page Costs", rounds: page(first), again: page(first.moved(15 * time.Second)), verify: verify},
		{name: "page Costs of whole hours", rounds: page(onGrid), again: page(onGrid), verify: verify},
		{name: "costs by library", rounds: together(libraries), verify: verify},
	}
}

func (h *history) firstPageRows(q query) []coldRow {
	length := q.end.Sub(q.start)
	page := func(matchers string) [][]query {
		services := servicesQuery("", q.start, q.end)
		services.matchers = matchers
		sparklines := sparklinesQuery("", q.start, q.end, timelineStep(length))
		sparklines.matchers = matchers
		if length > day {
			return [][]query{{services}, {sparklines}}
		}
		dayBefore := sparklines.moved(-day)
		dayBefore.step = 0
		return [][]query{{services}, {sparklines, dayBefore}}
	}
	inZone := func(_, slot uint64) bool { return realZone(slot) == realZone(0) }
	return []coldRow{
		{name: "first page", rounds: page(""), verify: h.exactly(nil)},
		{name: "first page of one zone", rounds: page(fmt.Sprintf("zone=%q", realZone(0))), verify: h.exactly(inZone)},
	}
}

func (h *history) grafanaRows(onGrid query) []coldRow {
	// A panel of Grafana has some hundreds of points.
	step := min(timelineStep(onGrid.end.Sub(onGrid.start)), time.Hour)
	aligned := query{method: timeSeries, groupBy: "service_name", step: step, start: onGrid.start, end: onGrid.end}
	unaligned := aligned.moved(offGrid)
	largest := unaligned
	largest.limit = 10
	pods := query{method: podValues, start: unaligned.start, end: unaligned.end}
	return []coldRow{
		{name: "SelectSeries by service, limit 10", rounds: together(largest), verify: h.exactly(nil)},
		{name: "SelectSeries by service, aligned", rounds: together(aligned), verify: h.exactly(nil)},
		{name: "SelectSeries by service, neither", rounds: together(unaligned), verify: h.exactly(nil)},
		{name: "values of pod", rounds: together(pods), verify: h.exactly(nil)},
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
	function := one
	function.method = quantities
	function.function = h.Function
	function.groupBy = "version"
	function.step = timelineStep(one.end.Sub(one.start)) / sparklineSteps
	comparison := one
	comparison.method = compareHalves
	comparison.start = one.end.Add(-min(day, one.end.Sub(one.start)))
	// The days are copies, so the same hours would have the same samples.
	comparison.earlier = comparedDays*day + time.Hour
	ofOne := h.exactly(func(service, _ uint64) bool { return service == 0 })
	return []coldRow{
		{name: "flame graph of a namespace", rounds: together(namespace), verify: h.exactly(inNamespace)},
		{name: "flame graph of its services by name", rounds: together(byName), verify: h.exactly(inNamespace)},
		{name: "flame graph of one service", rounds: together(one), ofOneService: true, verify: ofOne},
		{name: "one function of one service", rounds: together(function), ofOneService: true, verify: ofOne},
		{name: "comparison of one service, at most a day", rounds: together(comparison), ofOneService: true, verify: ofOne},
	}
}
