package main

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"time"
)

const (
	cpuProfileType  = "process_cpu:cpu:nanoseconds:cpu:nanoseconds"
	heapProfileType = "memory:inuse_space:bytes:space:bytes"
)

// A method is one of querier.v1.QuerierService, or the last part of a route such as /api/v1/costs.
type method string

const (
	flameGraph    method = "SelectMergeStacktraces"
	spanProfile   method = "SelectMergeSpanProfile"
	timeSeries    method = "SelectSeries"
	exportPprof   method = "SelectMergeProfile"
	diffHalves    method = "Diff"
	podValues     method = "LabelValues"
	labelNames    method = "LabelNames"
	listSeries    method = "Series"
	profileTypes  method = "ProfileTypes"
	render        method = "render"
	compareHalves method = "compare"
	costs         method = "costs"
	advice        method = "advice"
	deploys       method = "deploys"
	spanSearch    method = "spans"
	// quantities is an extension of Flamestore. A server without it is asked for a time series instead.
	quantities method = "SelectQuantities"
)

// A query asks for profiles of one type, or for the labels of all profiles. Its bounds are whole seconds, and no pushed
// profile has such a time, so it does not matter whether a server includes them.
type query struct {
	name        string
	method      method
	start, end  time.Time
	service     string // empty for all
	matchers    string // further ones, such as pod="a"
	profileType string // empty for CPU time
	// asJSON sends the query as the web UI does. The default is protobuf, as Grafana sends.
	asJSON bool
	// recorded is sent as it is, and the other fields only describe it.
	recorded *recordedRequest
	// asGrafana sends protobuf with the header that names Grafana as the client.
	asGrafana bool
	// sumsGauge asks a series for the sums of the snapshots instead of their means.
	sumsGauge bool
	dependency

	step       time.Duration
	groupBy    string
	function   string
	span       uint64
	maxNodes   int64
	limit      int64         // of the groups of a time series, or of the rows of costs
	weighted   bool          // only describes a recorded request
	ofOneSpan  bool          // the same
	earlier    time.Duration // costs are compared with the range so much earlier
	round      bool          // costs may move their range to the borders of summaries
	byServices bool          // a list of series has only the service and the profile type
}

// servicesQuery lists the services with their profile types.
func servicesQuery(name string, start, end time.Time) query {
	return query{name: name, method: listSeries, start: start, end: end, byServices: true, asJSON: true}
}

// loadsQuery asks for a timeline of each service.
func loadsQuery(name string, start, end time.Time, step time.Duration) query {
	return query{name: name, method: quantities, start: start, end: end, step: step, groupBy: "service_name", asJSON: true}
}

// hasSteps reports whether the answer has a point for each step.
func (q query) hasSteps() bool { return q.method == timeSeries || q.method == quantities }

// A parameter is a field of a request, with its names in JSON and in protobuf.
type parameter struct {
	name  string
	field int
	value any
}

type parameters []parameter

func (all parameters) MarshalJSON() ([]byte, error) {
	object := map[string]any{}
	for _, p := range all {
		object[p.name] = p.value
	}
	return json.Marshal(object)
}

func (all parameters) proto() (b []byte) {
	for _, p := range all {
		switch v := p.value.(type) {
		case string:
			b = putBytes(b, p.field, v)
		case []string:
			for _, s := range v {
				b = putBytes(b, p.field, s)
			}
		case int64:
			b = putNumber(b, p.field, v)
		case float64:
			b = putDouble(b, p.field, v)
		case parameters:
			b = putBytes(b, p.field, v.proto())
		default:
			panic(fmt.Sprintf("parameter %s has the type %T", p.name, v))
		}
	}
	return b
}

func (q query) selector() string {
	if q.service == "" {
		return "{" + q.matchers + "}"
	}
	if q.matchers != "" {
		return fmt.Sprintf("{service_name=%q,%s}", q.service, q.matchers)
	}
	return fmt.Sprintf("{service_name=%q}", q.service)
}

func (q query) parameters() parameters {
	selection := parameters{{"profileTypeID", 1, cmp.Or(q.profileType, cpuProfileType)}, {"labelSelector", 2, q.selector()}}
	bounds := parameters{{"start", 3, q.start.UnixMilli()}, {"end", 4, q.end.UnixMilli()}}
	switch q.method {
	case profileTypes:
		return parameters{{"start", 1, q.start.UnixMilli()}, {"end", 2, q.end.UnixMilli()}}
	case podValues:
		if q.service != "" {
			bounds = append(bounds, parameter{"matchers", 2, []string{q.selector()}})
		}
		return append(bounds, parameter{"name", 1, "pod"})
	case listSeries:
		if q.byServices {
			return append(bounds, parameter{"labelNames", 2, []string{"service_name", "__profile_type__"}})
		}
		return append(bounds, parameter{"matchers", 1, []string{"{}"}})
	case spanProfile:
		return append(selection, parameter{"spanSelector", 3, []string{spanID(q.span)}},
			parameter{"start", 4, q.start.UnixMilli()}, parameter{"end", 5, q.end.UnixMilli()})
	case diffHalves, compareHalves:
		middle := q.start.Add(q.end.Sub(q.start) / 2).Truncate(time.Second)
		left := query{method: flameGraph, service: q.service, start: q.start, end: middle}
		right := query{method: flameGraph, service: q.service, start: middle, end: q.end}
		return parameters{{"left", 1, left.parameters()}, {"right", 2, right.parameters()}}
	}
	all := append(selection, bounds...)
	if q.hasSteps() {
		all = append(all, parameter{"step", 6, q.step.Seconds()})
	}
	if q.sumsGauge {
		all = append(all, parameter{"aggregation", 7, int64(0)})
	}
	if q.groupBy != "" {
		all = append(all, parameter{"groupBy", 5, []string{q.groupBy}})
	}
	if q.function != "" {
		filter := parameters{{"includeFunctionNames", 1, []string{q.function}}}
		all = append(all, parameter{"stackTraceSelector", 8, parameters{{"frameFilter", 3, filter}}})
	}
	if q.limit > 0 {
		all = append(all, parameter{"limit", 9, q.limit})
	}
	if q.maxNodes > 0 {
		all = append(all, parameter{"maxNodes", 5, q.maxNodes})
	}
	return all
}

// ask sends a query. It leaves decoding to the caller, which does that outside of its measurement.
func (s *server) ask(q query) reply {
	const role = "query-frontend"
	r := reply{query: q}
	route, begin := "/querier.v1.QuerierService/"+string(q.method), s.bench.clock.now()
	if q.method == compareHalves {
		route = "/api/v1/compare"
	}
	switch {
	case q.recorded != nil:
		r.response, r.err = q.recorded.sendTo(s)
	case q.method == render:
		values := url.Values{"query": {cpuProfileType + q.selector()}, "format": {"json"},
			"from": {fmt.Sprint(q.start.UnixMilli())}, "until": {fmt.Sprint(q.end.UnixMilli())}}
		r.response, r.err = s.send(role, "/pyroscope/render?"+values.Encode(), "", nil)
	case q.method == costs:
		values := url.Values{"by": {q.groupBy}, "limit": {fmt.Sprint(cmp.Or(q.limit, 10000))}, "round": {fmt.Sprint(q.round)},
			"from": {fmt.Sprint(q.start.UnixMilli())}, "until": {fmt.Sprint(q.end.UnixMilli())}}
		if q.earlier > 0 {
			values.Set("compare", fmt.Sprint(int64(q.earlier.Seconds()), "s"))
		}
		r.response, r.err = s.send(role, "/api/v1/costs?"+values.Encode(), "", nil)
	case q.asGrafana:
		r.response, r.err = s.client.asGrafana().send(s.urlOf(role)+route, typeProto, q.parameters().proto())
	case q.asJSON:
		body, _ := json.Marshal(q.parameters()) // fails for none of the types of parameters
		r.response, r.err = s.send(role, route, typeJSON, body)
	default:
		r.response, r.err = s.send(role, route, typeProto, q.parameters().proto())
	}
	if q.method == quantities && q.recorded == nil && (r.status == http.StatusNotFound || r.status == http.StatusNotImplemented) {
		q.method = timeSeries
		return s.ask(q)
	}
	r.latencyMS = milliseconds(s.bench.clock.now().Sub(begin))
	return r
}

// measureQuery sends a query several times, and checks all answers.
func (s *server) measureQuery(q query, times int) (cost, []reply) {
	replies := make([]reply, times)
	spent := s.measure(func() {
		for i := range replies {
			replies[i] = s.ask(q)
		}
	})
	for _, r := range replies {
		s.verify(r)
	}
	return spent, replies
}
