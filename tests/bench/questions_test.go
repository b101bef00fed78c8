package main

import (
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"
)

func testFleet() *askedFleet {
	return &askedFleet{Pods: 2, Services: 10, Endpoints: 20, Events: 1000, Seed: 1, Yesterday: testEnd.Truncate(day)}
}

func questionOf(t *testing.T, f *askedFleet, name string) question {
	t.Helper()
	for _, q := range slices.Concat(f.uiQuestions(), f.grafanaQuestions()) {
		if q.name == name {
			return q
		}
	}
	t.Fatalf("there is no question %q", name)
	return question{}
}

func lineOf(q query) string { return string(must(json.Marshal(q.recorded))) }

func TestAShortPageHasTheRequestsOfAnHourWithItsOwnRangeAndSteps(t *testing.T) {
	f := testFleet()
	page := questionOf(t, f, "UI: 20 minutes of yesterday").requests
	if want := len(recordedPages().Pages["service page, 1 h"]); len(page) != want {
		t.Errorf("the page has %d requests, want %d", len(page), want)
	}
	end := f.Yesterday.Add(incidentEnd)
	var steps []string
	for _, q := range page {
		if !q.start.IsZero() && (!q.start.Equal(end.Add(-20*time.Minute)) || !q.end.Equal(end)) {
			t.Errorf("%s has the range from %v to %v", q.name, q.start, q.end)
		}
		steps = append(steps, stepField.FindAllString(lineOf(q), -1)...)
	}
	slices.Sort(steps)
	if steps = slices.Compact(steps); !slices.Equal(steps, []string{`"step":15`, `"step":30`}) {
		t.Errorf("the steps are %v", steps)
	}
}

func TestEachSelectorOfANarrowedPageHasTheMatcher(t *testing.T) {
	f := testFleet()
	want := inJSON(`{service_name="service-0000",span_name="GET /route/003"}`)
	page := questionOf(t, f, "UI: one endpoint, yesterday").requests
	for _, q := range page {
		if line := lineOf(q); strings.Count(line, "service-0000") != strings.Count(line, want) {
			t.Errorf("%s lacks the matcher", line)
		}
	}
	graph := firstOf(t, page, flameGraph)
	if !strings.Contains(lineOf(graph), want) || !graph.start.Equal(f.Yesterday) || !graph.end.Equal(f.today()) {
		t.Errorf("the graph is %s", lineOf(graph))
	}
}

func TestSidePanelsWaitForTheGraph(t *testing.T) {
	page := questionOf(t, testFleet(), "UI: last hour").requests
	for m, want := range map[method]int{flameGraph: 0, quantities: 0, podValues: 1} {
		if q := firstOf(t, page, m); q.AfterMain != want {
			t.Errorf("%s waits for %d main answers, want %d", m, q.AfterMain, want)
		}
	}
}

func TestNoQuestionKeepsANameOfTheRecording(t *testing.T) {
	placeholder := regexp.MustCompile(`SERVICE|_APP|FUNCTION|ENDPOINT|_VERSION|aaaaaaaa|bbbbbbbb`)
	for _, question := range testFleet().uiQuestions() {
		for _, q := range question.requests {
			if line := lineOf(q); placeholder.MatchString(line) {
				t.Errorf("%s: %s", question.name, line)
			}
		}
	}
}

func TestARepeatedQuestionMovesUnlessItHasWholeHours(t *testing.T) {
	f := testFleet()
	for name, want := range map[string]time.Time{
		"UI: last hour":      f.now().Add(-time.Minute),
		"Grafana: last hour": f.now().Add(123*time.Millisecond - time.Minute),
		"UI: last week":      f.today().Add(4 * time.Hour),
	} {
		graph := firstOf(t, questionOf(t, f, name).minuteEarlier().requests, flameGraph)
		if !graph.end.Equal(want) || graph.service != "service-0000" {
			t.Errorf("%s: the graph of %q ends at %v, want %v", name, graph.service, graph.end, want)
		}
	}
}

func TestProfilesHaveVariedStacksAndTheSoughtSpan(t *testing.T) {
	t.Parallel()
	f := testFleet()
	f.programs = []*endlessProgram{newEndlessProgram(openCorpus("").profile("webapp", "cpu"))}
	tick := f.Yesterday.Add(incidentEnd - incidentLength/2)
	of := f.recordings(largeNumber, tick, tick.Add(usualInterval))[1]
	encoded := inflate(t, upload{pprof: f.encode(of), at: of.start})
	p := must(decodeProfile(encoded))
	stacks := map[string]bool{}
	for _, s := range p.samples {
		stacks[fmt.Sprint(s.stack)] = true
	}
	if p.cpuNanos() != 1000*cpuPeriod || len(stacks) < 600 {
		t.Errorf("the profile has %d ns in %d stacks", p.cpuNanos(), len(stacks))
	}
	span, trace := f.sought()
	if text := string(encoded); !strings.Contains(text, spanID(span)) || !strings.Contains(text, trace) {
		t.Errorf("the profile lacks span %x or trace %s", span, trace)
	}
}

func TestAWrongTotalOrAMissingSpanIsFound(t *testing.T) {
	f := testFleet()
	graph := firstOf(t, questionOf(t, f, "Grafana: one pod, yesterday").requests, flameGraph)
	search := firstOf(t, questionOf(t, f, "UI: one span id, yesterday").requests, spanSearch)
	for _, c := range []struct {
		query   query
		answer  string
		isRight bool
	}{
		{graph, `{"flamegraph": {"total": "28800000000000"}}`, true},
		{graph, `{"flamegraph": {"total": "28790000000000"}}`, false},
		{search, `{"matched": 1}`, true},
		{search, `{"matched": 0}`, false},
	} {
		if err := f.verify(reply{query: c.query, response: response{raw: []byte(c.answer)}}); (err == nil) != c.isRight {
			t.Errorf("%s: %v", c.answer, err)
		}
	}
}

func TestTargetsNameQuestionsAndFailTheRunIfMissed(t *testing.T) {
	for _, target := range ratioTargets {
		questionOf(t, testFleet(), target.question)
		questionOf(t, testFleet(), target.base)
	}
	of := func(bytes int64, rounds int) expense {
		return expense{bucketReads: bucketReads{bytes: bytes, rounds: rounds}}
	}
	for page, misses := range map[[2]int]bool{{200, 12}: false, {201, 12}: true, {200, 13}: true} {
		var out strings.Builder
		b := &bench{out: &out}
		checkTargets(b, map[string]expense{"UI: last hour": of(int64(page[0]), page[1]), "Grafana: last hour": of(100, 3)})
		if b.failed.Load() != misses {
			t.Errorf("%v:\n%s", page, &out)
		}
	}
}
