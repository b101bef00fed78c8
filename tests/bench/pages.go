package main

import (
	"cmp"
	_ "embed"
	"encoding/json"
	"fmt"
	"math"
	"net/url"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"
)

// pagesJSON has the requests that the pages of the web UI send. services/ui/tests/traffic.spec.ts writes and checks it.
//
//go:embed pages.json
var pagesJSON []byte

type pageRecording struct {
	NowMS int64
	Pages map[string][]json.RawMessage
}

var recordedPages = sync.OnceValue(func() (r pageRecording) {
	check(json.Unmarshal(pagesJSON, &r))
	return r
})

// A recordedRequest is a POST with a body, or a GET with parameters.
type recordedRequest struct {
	Path       string
	Body       json.RawMessage `json:",omitempty"`
	Parameters map[string]string
}

// A visit says when a page is opened, and for which service and function.
type visit struct {
	now               time.Time
	service, function string
	matchers          string // further ones beside that of the service, such as pod="a"
}

// recordedTimeOn returns the time of day of the recording. Pages of more than an hour must be opened at this time,
// because their steps are longer than the grids of moveTimes.
func recordedTimeOn(midnight time.Time) time.Time {
	return midnight.Add(time.Duration(recordedPages().NowMS) * time.Millisecond % day)
}

// page returns the requests of a page, in the order in which the browser has sent them.
func (v visit) page(name string) (queries []query) {
	recording := recordedPages()
	if len(recording.Pages[name]) == 0 {
		abortf("pages.json has no page %q", name)
	}
	selector := query{service: v.service, matchers: v.matchers}.selector()
	names := strings.NewReplacer(
		inJSON(`{service_name="SERVICE"}`), inJSON(selector),
		inJSON(`{service_name="SERVICE", zone="eu-central-1a"}`), inJSON(selector),
		"SERVICE", inJSON(v.service),
		"FUNCTION", inJSON(v.function),
	)
	for _, line := range recording.Pages[name] {
		var request recordedRequest
		moved := moveTimes(string(line), v.now.Sub(time.UnixMilli(recording.NowMS)))
		check(json.Unmarshal([]byte(names.Replace(moved)), &request))
		q := request.query()
		if strings.Contains(moved, "SERVICE") {
			q.service, q.matchers = v.service, v.matchers
		}
		queries = append(queries, q)
	}
	return queries
}

var stepField = regexp.MustCompile(`"step":\d+`)

// shortServicePage returns the page of less than an hour, which the recording lacks. It is that of an hour with a later
// start, and with steps that are shorter in proportion, but multiples of the time between two profiles.
func (v visit) shortServicePage(length time.Duration) (queries []query) {
	shortenStep := func(field string) string {
		step := time.Duration(must(strconv.Atoi(strings.TrimPrefix(field, `"step":`)))) * time.Second
		intervals := math.Ceil(step.Seconds() * length.Hours() / usualInterval.Seconds())
		return fmt.Sprint(`"step":`, intervals*usualInterval.Seconds())
	}
	moveStart := func(t time.Time) time.Time {
		if v.now.Sub(t) > time.Hour/2 {
			return t.Add(time.Hour - length)
		}
		return t
	}
	for _, q := range v.page("service page, 1 h") {
		q = q.rewritten(func(line string) string { return stepField.ReplaceAllStringFunc(line, shortenStep) })
		queries = append(queries, q.withTimes(moveStart))
	}
	return queries
}

// rewritten returns a recorded query whose line of JSON is edited.
func (q query) rewritten(edit func(line string) string) query {
	var request recordedRequest
	check(json.Unmarshal([]byte(edit(string(must(json.Marshal(q.recorded))))), &request))
	edited := request.query()
	edited.service, edited.matchers = q.service, q.matchers
	return edited
}

// withTimes returns a query, recorded or not, each of whose times is replaced.
func (q query) withTimes(replace func(time.Time) time.Time) query {
	if q.recorded != nil {
		return q.rewritten(func(line string) string { return replaceTimes(line, replace) })
	}
	q.start, q.end = replace(q.start), replace(q.end)
	return q
}

// inStages splits a page into what the browser sends at once, and the side panels, which wait for that. The kinds of code and the
// outliers wait only for their graph. The recording does not have this, but a test in traffic.spec.ts checks it.
func inStages(page []query) [][]query {
	isGraph := func(q query) bool { return q.method == flameGraph }
	hasGraph := slices.ContainsFunc(page, isGraph)
	timeline := slices.IndexFunc(page, func(q query) bool { return q.method == quantities })
	var atOnce, followers, panels []query
	for i, q := range page {
		isVersions := q.method == quantities && !hasGraph && q.groupBy != "service_name"
		switch {
		case hasGraph && (q.method == costs || q.method == quantities && i != timeline):
			followers = append(followers, q)
		case q.method == advice || q.method == podValues || isVersions:
			panels = append(panels, q)
		default:
			atOnce = append(atOnce, q)
		}
	}
	if hasGraph {
		atOnce[slices.IndexFunc(atOnce, isGraph)].followers = followers
	}
	return [][]query{atOnce, panels}
}

func inJSON(text string) string {
	quoted := must(json.Marshal(text))
	return string(quoted[1 : len(quoted)-1])
}

var unixMillis = regexp.MustCompile(`\b\d{13}\b`)

func replaceTimes(line string, replace func(time.Time) time.Time) string {
	return unixMillis.ReplaceAllStringFunc(line, func(digits string) string {
		return fmt.Sprint(replace(parseMillis(digits)).UnixMilli())
	})
}

// moveTimes keeps each time on its grid, as the web UI does, because the grid decides whether summaries can answer.
func moveTimes(line string, by time.Duration) string {
	return replaceTimes(line, func(recorded time.Time) time.Time {
		moved := recorded.Add(by)
		for _, grid := range []time.Duration{30 * time.Second, time.Minute, 5 * time.Minute} {
			if recorded.Truncate(grid).Equal(recorded) {
				moved = moved.Truncate(grid)
			}
		}
		return moved
	})
}

func parseMillis(digits string) time.Time {
	return time.UnixMilli(must(strconv.ParseInt(digits, 10, 64)))
}

// query describes the request as far as the checks of its answer need it.
func (r *recordedRequest) query() query {
	q := query{recorded: r, method: method(path.Base(r.Path)), asJSON: true}
	if r.Body != nil {
		r.describeBody(&q)
	} else if r.Parameters["from"] != "" {
		q.start = parseMillis(r.Parameters["from"])
		q.end = parseMillis(r.Parameters["until"])
		q.groupBy = r.Parameters["by"]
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
		ProfileTypeID       string
		Start, End          int64
		Step                float64
		GroupBy, LabelNames []string
		Weighted            bool
		StackTraceSelector  struct{ FrameFilter struct{ Include []string } }
	}
	check(json.Unmarshal(r.Body, &body))
	q.start = time.UnixMilli(body.Start)
	q.end = time.UnixMilli(body.End)
	q.weighted = body.Weighted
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
