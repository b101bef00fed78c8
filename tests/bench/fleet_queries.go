package main

import (
	"cmp"
	"fmt"
	"slices"
	"time"
)

// nextSpan follows the lookup of another span without a restart, as the second lookup of a user does.
const nextSpan = "next span"

// wholeRange begins before the first profile, also after it has moved by a step.
func (f *fleet) wholeRange() time.Duration { return max(f.length(), time.Hour) * 9 / 8 }

// queries returns ranges that have moved by some steps, as after a refresh.
func (f *fleet) queries(records []record, moved int) (list []query) {
	first, whole := serviceName(0), f.wholeRange()
	add := func(length time.Duration, q query) {
		step := max(usualInterval, (length / 300).Truncate(time.Second))
		q.end = f.end.Add(time.Duration(moved) * step)
		q.start, q.asJSON = q.end.Add(-length.Truncate(step)), true
		if q.hasSteps() {
			q.step = step
		}
		list = append(list, q)
	}
	overview := func(name string, length time.Duration) {
		add(length, servicesQuery("services "+name, f.end, f.end))
		add(length, loadsQuery("loads "+name, f.end, f.end, 0))
		add(length, query{name: "flame " + name, method: flameGraph, service: first})
	}
	overview("1h", time.Hour)
	if f.length() > time.Hour {
		overview("all", whole)
	}
	if !f.noPodLabels {
		add(whole, query{name: "values of pod", method: podValues})
		add(whole, query{name: "series by pod", method: timeSeries, service: first, groupBy: "pod"})
	}
	if f.native {
		add(whole, query{name: "full flame", method: flameGraph, service: first, maxNodes: 1 << 20})
	} else if f.function != "" {
		add(whole, query{name: "function", method: timeSeries, service: first, function: f.function})
	}
	spans := slices.DeleteFunc(slices.Clone(records), func(r record) bool { return r.span == 0 || r.failed })
	slices.SortFunc(spans, func(a, b record) int { return cmp.Or(cmp.Compare(a.timeMS, b.timeMS), cmp.Compare(a.span, b.span)) })
	if len(spans) > 0 {
		add(whole, query{name: "span", method: spanProfile, service: first, span: spans[len(spans)/2].span})
		add(whole, query{name: nextSpan, method: spanProfile, service: first, span: spans[len(spans)/3].span})
	}
	return list
}

func (f *fleet) askAll(s *server, stage string, restarts bool) {
	records := s.ledger.records()
	later := f.queries(records, 1)
	for i, q := range f.queries(records, 0) {
		if restarts && q.name != nextSpan {
			s.restart()
		}
		first, replies := s.measureQuery(q, 1)
		again, _ := s.measureQuery(later[i], 1)
		text := fmt.Sprintf("%s %-14s first %v; again %s ms CPU", stage, q.name, first, figure(again.cpuMS))
		if a, _ := replies[0].decode(); a.functions > 0 {
			text += fmt.Sprintf("; %d functions", a.functions)
		}
		if stats := replies[0].header.Get("X-Flamestore-Query-Stats"); stats != "" {
			text += "; " + stats
		}
		s.bench.say("%s", text)
	}
}
