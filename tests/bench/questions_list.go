package main

import (
	"encoding/json"
	"fmt"
	"time"
)

const (
	// uiRequests is the number of requests that the web UI has open at most, and browserConnections that of any other page.
	uiRequests         = 3
	browserConnections = 6
	grafanaNodes       = 16384
	// The incident is a short range of yesterday.
	incidentEnd    = 14*time.Hour + 30*time.Minute
	incidentLength = 20 * time.Minute
)

// A question has the requests of one action of a user.
type question struct {
	name string
	// stages follow each other. The requests of one are sent in their order, atOnce at a time.
	stages [][]query
	atOnce int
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
	moved.stages = make([][]query, len(q.stages))
	for i, stage := range q.stages {
		for _, one := range stage {
			moved.stages[i] = append(moved.stages[i], one.withTimes(move))
		}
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

// uiQuestions returns the recorded pages, and the main request of some pages that the recording lacks.
func (f *askedFleet) uiQuestions() (all []question) {
	add := func(name string, inHead uint64, page ...query) {
		all = append(all, question{name: "UI: " + name, stages: inStages(page), atOnce: uiRequests, inHead: inHead})
	}
	at := func(now time.Time, matchers string) visit {
		return visit{now: now, service: realServiceName(largeNumber), matchers: matchers}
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

	ofYesterday := func(path, name, value string) query {
		return getQuery(path, map[string]string{name: value, "from": millis(f.Yesterday), "until": millis(f.today())})
	}
	span, trace := f.sought()
	add("endpoints, yesterday", 0, ofYesterday("/api/v1/endpoints", "query", cpuProfileType+f.yesterday("").selector()))
	add("one span id, yesterday", 0, ofYesterday("/api/v1/spans", "id", spanID(span)))
	add("one trace id, yesterday", 0, ofYesterday("/api/v1/spans", "id", trace))
	before, after := f.versions()
	sides := must(json.Marshal(parameters{{"left", 1, before.parameters()}, {"right", 2, after.parameters()}}))
	add("two versions, yesterday", 0, (&recordedRequest{Path: "/api/v1/compare", Body: sides}).query())

	add("last 24 hours", 1, at(onGrid, "").page("service page, 24 h")...)
	add("last week", 1, at(onGrid, "").page("service page, 7 d")...)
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
	add := func(name string, inHead uint64, stages ...[]query) {
		all = append(all, question{name: name, stages: stages, atOnce: browserConnections, inHead: inHead})
	}
	view := func(name string, inHead uint64, q query) {
		graph := q
		graph.maxNodes = grafanaNodes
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
		var ofEach []query
		for service := range f.Services {
			q.service = realServiceName(service)
			ofEach = append(ofEach, q)
		}
		add("Drilldown: first page, "+name, f.Services, []query{servicesQuery("", q.start, q.end)}, ofEach)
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
