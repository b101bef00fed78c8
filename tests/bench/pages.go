package main

import (
	_ "embed"
	"encoding/json"
	"fmt"
	"math"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"time"
)

// pagesJSON has the requests that the pages of the web UI send. services/ui/tests/traffic.spec.ts writes and checks it.
//
//go:embed pages.json
var pagesJSON []byte

// The recording has these ids, because the web UI takes only hexadecimal ones.
const (
	recordedSpanID  = "aaaaaaaaaaaaaaaa"
	recordedTraceID = "bbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbb"
)

type pageRecording struct {
	NowMS int64
	Pages map[string][]json.RawMessage
}

var recordedPages = sync.OnceValue(func() (r pageRecording) {
	check(json.Unmarshal(pagesJSON, &r))
	return r
})

// A visit says when a page is opened, and for which service and function.
type visit struct {
	now               time.Time
	service, function string
	matchers          string // further ones beside that of the service, such as pod="a"
	// deployed has the services for whose deploys the first page asks.
	deployed []string
	// The pages of a span and of a trace need their ids and endpoint, and that of two versions their names.
	spanID, traceID, endpoint string
	oldVersion, newVersion    string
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
		inJSON(`service_name=~"TRACED_APP"`), inJSON(fmt.Sprintf("service_name=~%q", strings.Join(v.deployed, "|"))),
		"SERVICE", inJSON(v.service),
		"GO_APP", inJSON(v.service),
		"TRACED_APP", inJSON(v.service),
		"ENDPOINT", inJSON(v.endpoint),
		"OLD_VERSION", inJSON(v.oldVersion),
		"NEW_VERSION", inJSON(v.newVersion),
		recordedSpanID, v.spanID,
		recordedTraceID, v.traceID,
		"FUNCTION", inJSON(v.function),
	)
	for _, line := range recording.Pages[name] {
		var request recordedRequest
		moved := moveTimes(string(line), v.now.Sub(time.UnixMilli(recording.NowMS)))
		check(json.Unmarshal([]byte(names.Replace(moved)), &request))
		queries = append(queries, request.query())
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
	return request.query()
}

// withTimes returns a query, recorded or not, each of whose times is replaced.
func (q query) withTimes(replace func(time.Time) time.Time) query {
	if q.recorded != nil {
		return q.rewritten(func(line string) string { return replaceTimes(line, replace) })
	}
	q.start, q.end = replace(q.start), replace(q.end)
	return q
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
