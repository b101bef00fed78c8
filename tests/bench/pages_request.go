package main

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net/url"
	"path"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// A recordedRequest is a POST with a body, or a GET with parameters.
type recordedRequest struct {
	dependency
	Path       string
	Body       json.RawMessage `json:",omitempty"`
	Parameters map[string]string
}

// query describes the request as far as the checks of its answer need it.
func (r *recordedRequest) query() query {
	q := query{recorded: r, dependency: r.dependency, method: method(path.Base(r.Path)), asJSON: true}
	if r.Body != nil {
		r.describeBody(&q)
	} else if r.Parameters["from"] != "" {
		q.start = parseMillis(r.Parameters["from"])
		q.end = parseMillis(r.Parameters["until"])
		q.groupBy = r.Parameters["by"]
		q.service, q.matchers = splitSelector(r.Parameters["query"])
	}
	if days, found := strings.CutSuffix(r.Parameters["compare"], "d"); found {
		q.earlier = time.Duration(must(strconv.Atoi(days))) * day
	}
	q.name = cmp.Or(q.name, string(q.method))
	if q.groupBy != "" {
		q.name += " by " + q.groupBy
	}
	return q
}

func (r *recordedRequest) describeBody(q *query) {
	var body struct {
		ProfileTypeID                 string
		LabelSelector                 string
		Start, End                    int64
		Step                          float64
		GroupBy, LabelNames           []string
		SpanSelector, TraceIDSelector []string
		Weighted                      bool
		StackTraceSelector            struct{ FrameFilter struct{ Include []string } }
	}
	check(json.Unmarshal(r.Body, &body))
	q.start = time.UnixMilli(body.Start)
	q.end = time.UnixMilli(body.End)
	q.service, q.matchers = splitSelector(body.LabelSelector)
	q.weighted = body.Weighted
	q.ofOneSpan = len(body.SpanSelector)+len(body.TraceIDSelector) > 0
	q.byServices = len(body.LabelNames) > 0
	q.function = strings.Join(body.StackTraceSelector.FrameFilter.Include, "")
	if body.ProfileTypeID != cpuProfileType {
		q.profileType = body.ProfileTypeID
	}
	if len(body.GroupBy) == 1 {
		q.groupBy = body.GroupBy[0]
	} else if len(body.GroupBy) > 1 {
		q.groupBy = fmt.Sprint(len(body.GroupBy), " labels")
	}
	if body.Step > 0 {
		q.name = fmt.Sprintf("%s of %.0f steps", q.method, q.end.Sub(q.start).Seconds()/body.Step)
	}
}

var selectorOfService = regexp.MustCompile(`\{service_name="([^"]*)",? ?(.*)\}$`)

// splitSelector returns the service of a selector and its further matchers, or nothing if it names no service.
func splitSelector(selector string) (service, matchers string) {
	if parts := selectorOfService.FindStringSubmatch(selector); parts != nil {
		return parts[1], parts[2]
	}
	return "", ""
}

// sides describes the two selections of a comparison.
func (r *recordedRequest) sides() (left, right query) {
	var body struct{ Left, Right json.RawMessage }
	check(json.Unmarshal(r.Body, &body))
	return (&recordedRequest{Path: r.Path, Body: body.Left}).query(), (&recordedRequest{Path: r.Path, Body: body.Right}).query()
}

func (r *recordedRequest) sendTo(s *server) (response, error) {
	if r.Body != nil {
		return s.send("query-frontend", r.Path, typeJSON, r.Body)
	}
	values := url.Values{}
	for name, value := range r.Parameters {
		values.Set(name, value)
	}
	address := url.URL{Path: r.Path, RawQuery: values.Encode()}
	return s.send("query-frontend", address.String(), "", nil)
}
