package main

import (
	"fmt"
	"time"
)

const (
	grafanaNodes = 16384
	// The incident is a short range of yesterday.
	incidentEnd    = 14*time.Hour + 30*time.Minute
	incidentLength = 20 * time.Minute
)

// A question has the requests of one action of a user.
type question struct {
	name     string
	requests []query
	// inHead is the number of services whose newest profiles are pushed first.
	inHead uint64
}

// minuteEarlier returns the question after a small move of its range. Whole hours stay, because they are on the grid of a page.
func (q question) minuteEarlier() question {
	move := func(t time.Time) time.Time {
		if t.Truncate(time.Hour).Equal(t) {
			return t
		}
		return t.Add(-time.Minute)
	}
	moved := q
	moved.requests = nil
	for _, one := range q.requests {
		moved.requests = append(moved.requests, one.withTimes(move))
	}
	return moved
}

// sought returns the ids for which questions search.
func (f *askedFleet) sought() (span uint64, trace string) {
	p := pod{service: largeNumber, slot: min(1, f.Pods-1)}
	return spanOf(f.profileID(p, f.Yesterday.Add(incidentEnd-incidentLength/2)), 1)
}

func (f *askedFleet) oneEndpointMatcher() string {
	return fmt.Sprintf("span_name=%q", routeName(min(3, f.Endpoints-1)))
}

// yesterday returns a query of the large service for the whole day.
func (f *askedFleet) yesterday(matchers string) query {
	return query{method: flameGraph, service: realServiceName(largeNumber), matchers: matchers, start: f.Yesterday, end: f.today(), asJSON: true}
}

// versions returns the two sides of a comparison.
func (f *askedFleet) versions() (before, after query) {
	of := func(deploy uint64) query { return f.yesterday(fmt.Sprintf("version=%q", releaseName(deploy))) }
	return of(newRelease - 1), of(newRelease)
}

func getQuery(path string, parameters map[string]string) query {
	return (&recordedRequest{Path: path, Parameters: parameters}).query()
}

func millis(t time.Time) string { return fmt.Sprint(t.UnixMilli()) }

// uiQuestions returns the recorded pages.
func (f *askedFleet) uiQuestions() (all []question) {
	add := func(name string, inHead uint64, page ...query) {
		all = append(all, question{name: "UI: " + name, requests: page, inHead: inHead})
	}
	span, trace := f.sought()
	at := func(now time.Time, matchers string) visit {
		return visit{now: now, service: realServiceName(largeNumber), matchers: matchers, function: "runtime.mallocgc",
			spanID: spanID(span), traceID: trace, endpoint: f.endpointOf(0, span),
			oldVersion: releaseName(newRelease - 1), newVersion: releaseName(newRelease)}
	}
	// The long pages keep to their grids if they move by the longest step of a timeline. They end a little after the data.
	recorded := recordedTimeOn(f.today())
	onGrid := recorded.Add(-recorded.Sub(f.now()).Truncate(2 * time.Hour))
	add("first page, last hour", f.Services, at(f.now(), "").page("first page, 1 h")...)
	add("last 15 minutes", 1, at(f.now(), "").shortServicePage(15*time.Minute)...)
	add("last hour", 1, at(f.now(), "").page("service page, 1 h")...)
	add("20 minutes of yesterday", 0, at(f.Yesterday.Add(incidentEnd), "").shortServicePage(incidentLength)...)
	add("all of yesterday", 0, at(recorded, "").page("service page, full day")...)
	add("one pod, yesterday", 0, at(recorded, onePodMatcher()).page("service page of one zone, full day")...)
	add("one endpoint, yesterday", 0, at(recorded, f.oneEndpointMatcher()).page("service page of one zone, full day")...)
	add("all of yesterday, wide", 0, at(recorded, "").page("wide service page, full day")...)
	add("endpoints, yesterday", 0, at(recorded, "").page("Endpoints page, full day")...)
	add("one span id, yesterday", 0, at(recorded, "").page("span page, full day")...)
	add("one trace id, yesterday", 0, at(recorded, "").page("trace page, full day")...)
	add("two versions, yesterday", 0, at(recorded, "").page("Compare page of two versions, full day")...)
	add("last 24 hours", 1, at(onGrid, "").page("service page, 24 h")...)
	add("last week", 1, at(onGrid, "").page("service page, 7 d")...)
	add("last week, wide", 1, at(onGrid, "").page("wide service page, 7 d")...)
	add("one function, last week", 1, at(onGrid, "").page("function page, 7 d")...)
	return all
}

// grafanaTimeline returns the time series of a panel with at most 1,000 points.
func grafanaTimeline(q query) query {
	q.method = timeSeries
	for _, seconds := range []time.Duration{15, 60, 120, 300, 600, 1200} {
		if q.step = seconds * time.Second; q.end.Sub(q.start) <= 1000*q.step {
			break
		}
	}
	return q
}

// grafanaQuestions returns the calls of Grafana's data source and of Profiles Drilldown.
func (f *askedFleet) grafanaQuestions() (all []question) {
	add := func(name string, inHead uint64, requests []query) {
		all = append(all, question{name: name, requests: requests, inHead: inHead})
	}
	view := func(name string, inHead uint64, q query) {
		graph := q
		graph.maxNodes = grafanaNodes
		graph.IsMain = true
		add("Grafana: "+name, inHead, []query{grafanaTimeline(q), graph})
	}
	until := func(end time.Time, length time.Duration) query {
		q := f.yesterday("")
		q.start, q.end = end.Add(-length), end
		return q
	}
	// Relative ranges end at any millisecond.
	last := func(length time.Duration) query { return until(f.now().Add(123*time.Millisecond), length) }
	view("last 15 minutes", 1, last(15*time.Minute))
	view("last hour", 1, last(time.Hour))
	view("20 minutes of this hour", 0, until(f.now().Add(-inHead-5*time.Minute), incidentLength))
	view("20 minutes of yesterday", 0, until(f.Yesterday.Add(incidentEnd), incidentLength))
	view("all of yesterday", 0, f.yesterday(""))
	view("one pod, yesterday", 0, f.yesterday(onePodMatcher()))
	view("one endpoint, yesterday", 0, f.yesterday(f.oneEndpointMatcher()))
	oneSpan := f.yesterday("")
	oneSpan.method = spanProfile
	oneSpan.span, _ = f.sought()
	add("Grafana: one span, yesterday", 0, []query{oneSpan})
	add("Grafana: two versions, yesterday", 0, []query{renderDiff(f.versions())})
	view("last 24 hours", 1, last(day))
	view("last week", 1, last(7*day))

	ofFleet := func(name string, q query) {
		var services []string
		for service := range f.Services {
			services = append(services, realServiceName(service))
		}
		add("Drilldown: first page, "+name, f.Services, drilldownPage(q, services))
		q.service, q.groupBy = "", "service_name"
		add("Grafana: series by service, "+name, f.Services, []query{q})
	}
	ofFleet("last hour", grafanaTimeline(last(time.Hour)))
	ofFleet("last week", grafanaTimeline(last(7*day)))
	return all
}

func renderDiff(left, right query) query {
	parameters := map[string]string{"max-nodes": fmt.Sprint(grafanaNodes)}
	for side, q := range map[string]query{"left": left, "right": right} {
		parameters[side+"Query"] = cpuProfileType + q.selector()
		parameters[side+"From"] = millis(q.start)
		parameters[side+"Until"] = millis(q.end)
	}
	return getQuery("/pyroscope/render-diff", parameters)
}
