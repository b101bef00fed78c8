package main

import (
	"fmt"
	"time"
)

// queries returns those of the whole day, and those of five minutes of one series.
func (l *largeService) queries() (list []query) {
	add := func(base query, name string, method method, groupBy string) {
		base.name = name + ", " + base.name
		base.method = method
		base.groupBy = groupBy
		list = append(list, base)
	}
	whole := query{name: "day", service: largeServiceName, start: l.start(), end: l.End, step: 10 * time.Minute, asJSON: true}
	one := whole
	one.name = "5 min of one series"
	one.matchers = seriesMatchers(cpuSeries(largeServiceName, l.Pods/2).pod, endpointName(l.Endpoints/2))
	one.start = whole.start.Add(13 * time.Hour)
	one.end = one.start.Add(5 * time.Minute)
	one.step = time.Minute
	for _, base := range []query{whole, one} {
		weighted := base
		weighted.weighted = true
		add(base, "flame graph", flameGraph, "")
		add(weighted, "weighted flame graph", flameGraph, "")
		add(base, "SelectSeries", timeSeries, "")
		add(base, "SelectQuantities", quantities, "")
		if base.matchers == "" {
			add(base, "SelectQuantities by pod", quantities, "pod")
			add(base, "SelectQuantities by endpoint", quantities, "endpoint")
			add(base, "costs by function", costs, "function")
		}
	}
	return list
}

func seriesMatchers(pod, endpoint string) string {
	return fmt.Sprintf("pod=%q,endpoint=%q", pod, endpoint)
}

// askAll restarts the server before each query.
func (l *largeService) askAll(s *server) {
	s.bench.say("\n%s", tableHead("cold query", "CPU ms", "wall ms", "peak MiB", "answer"))
	for _, q := range l.queries() {
		s.restart()
		var r reply
		spent := s.measure(func() { r = s.ask(q) })
		verdict := "right"
		if sums, amounts := l.expected(q); !s.verifyBreakdown(r, sums, amounts) {
			verdict = "WRONG"
		}
		s.bench.say("%s", tableRow(q.name, figure(spent.cpuMS), figure(spent.wallMS), figure(spent.peakMiB), verdict))
	}
}

// expected calculates the right answer, because a record for each profile of each series would not fit into memory.
func (l *largeService) expected(q query) (sums, amounts breakdown) {
	sums = breakdown{}
	amounts = breakdown{}
	for pod := range l.Pods {
		podName := cpuSeries(largeServiceName, pod).pod
		counts, shares := l.uses(pod, q)
		for endpoint := range l.Endpoints {
			if q.matchers != "" && q.matchers != seriesMatchers(podName, endpointName(endpoint)) {
				continue
			}
			for i, p := range l.pool {
				var row string
				sample := p.samples[endpoint]
				switch {
				case q.groupBy == "pod":
					row = podName
				case q.groupBy == "endpoint":
					row = sample.endpoint
				case q.groupBy == "function" || q.method == flameGraph && !q.weighted:
					row = p.functions[sample.stack[0]].name
				}
				sums[row] += counts[i] * float64(sample.values[0])
				amounts[row] += shares[i] * float64(sample.values[0])
			}
		}
	}
	return sums, amounts
}

// uses counts, for each profile of the pool, its starts in the range of a query, and the parts of it within the range.
func (l *largeService) uses(pod int, q query) (counts, shares [largePool]float64) {
	startMS, endMS := q.boundsMS()
	length := q.end.Sub(q.start)
	for tick := range largeTicks {
		index, at := l.profileAt(pod, tick)
		if at.UnixMilli() >= startMS && at.UnixMilli() <= endMS {
			counts[index]++
		}
		from := at.Sub(q.start)
		shares[index] += float64(max(min(from+usualInterval, length)-max(from, 0), 0)) / float64(usualInterval)
	}
	return counts, shares
}
