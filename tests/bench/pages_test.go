package main

import (
	"net/http"
	"slices"
	"testing"
	"time"
)

func firstOf(t *testing.T, page []query, m method) query {
	t.Helper()
	at := slices.IndexFunc(page, func(q query) bool { return q.method == m })
	if at < 0 {
		t.Fatalf("the page has no %s", m)
	}
	return page[at]
}

func TestAReplayedPageHasTheDayAndTheNamesOfItsVisit(t *testing.T) {
	midnight := testEnd.Truncate(day)
	v := visit{now: recordedTimeOn(midnight), service: "shop", function: `operator""_kb`}
	q := firstOf(t, v.page("function page, 30 d"), quantities)
	if q.name != "SelectQuantities of 31 steps" || q.service != v.service || q.function != v.function || !q.end.Equal(midnight.Add(day)) {
		t.Errorf("the history is %+v", q)
	}
	q = firstOf(t, v.page("Costs page, 30 full days"), costs)
	if !q.start.Equal(midnight.Add(-30*day)) || !q.end.Equal(midnight) || q.earlier != comparedDays*day {
		t.Errorf("the costs are %+v", q)
	}
}

func TestReplayedRequestsKeepToTheirGrids(t *testing.T) {
	hour := testEnd.Truncate(time.Hour)
	page := visit{now: hour.Add(450 * time.Second)}.page("first page, 1 h")
	for m, want := range map[method]time.Duration{listSeries: 450 * time.Second, quantities: 8 * time.Minute} {
		if end := firstOf(t, page, m).end; end.Sub(end.Truncate(time.Hour)) != want {
			t.Errorf("%s ends at %v, want %v after the hour", m, end, want)
		}
	}
}

func TestAWrongOrPartialAnswerOfAPageIsFound(t *testing.T) {
	oneCore := costCheck{cores: func(_, _ time.Time) (float64, float64) { return 1, 0 }, tolerance: amountTolerance}
	graph := firstOf(t, visit{now: testEnd, service: "shop"}.page("service page, 1 h"), flameGraph)
	right := []byte(`{"quantity": {"summary": {"amount": 3600e9}}}`)
	for name, answer := range map[string]response{
		"right":   {raw: right},
		"less":    {raw: []byte(`{"quantity": {"summary": {"amount": 3500e9}}}`)},
		"partial": {raw: right, header: http.Header{"X-Flamestore-Missing": {"ingester-1"}}},
	} {
		if _, err := oneCore.verify(reply{query: graph, response: answer}); (err == nil) != (name == "right") {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestSwappedSidesOfAComparisonAreFound(t *testing.T) {
	midnight := testEnd.Truncate(day)
	page := visit{now: recordedTimeOn(midnight), service: "shop"}.page("Compare page, 7 d against the 7 d before")
	weeksAgo := func(side query) int64 { return int64(midnight.Add(day).Sub(side.start) / (7 * day)) }
	for answer, isRight := range map[string]bool{
		`{"left": {"sum": 2}, "right": {"sum": 1}}`: true,
		`{"left": {"sum": 1}, "right": {"sum": 2}}`: false,
	} {
		r := reply{query: firstOf(t, page, compareHalves), response: response{raw: []byte(answer)}}
		if err := verifySides(r, weeksAgo); (err == nil) != isRight {
			t.Errorf("%s: %v", answer, err)
		}
	}
}
