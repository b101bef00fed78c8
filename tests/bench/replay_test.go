package main

import (
	"maps"
	"testing"
	"testing/synctest"
	"time"
)

// startsOf replays a page whose answers take as long as their step, and returns the second at which each request is sent.
func startsOf(t *testing.T, page []query) map[string]float64 {
	starts := map[string]float64{}
	synctest.Test(t, func(*testing.T) {
		begin := time.Now()
		ask := func(q query) reply {
			time.Sleep(q.step)
			return reply{query: q}
		}
		replay(page, ask, func(r reply) { starts[r.query.name] = (time.Since(begin) - r.query.step).Seconds() })
	})
	return starts
}

func TestARequestWaitsOnlyForTheAnswersThatItNeeds(t *testing.T) {
	page := []query{
		{name: "graph", step: 10 * time.Second, dependency: dependency{IsMain: true}},
		{name: "labels", step: time.Second},
		{name: "timeline", step: time.Second, dependency: dependency{After: 1}},
		{name: "advice", step: time.Second, dependency: dependency{After: 1, AfterMain: 1}},
	}
	if got := startsOf(t, page); !maps.Equal(got, map[string]float64{"graph": 0, "labels": 0, "timeline": 1, "advice": 10}) {
		t.Errorf("the requests start at %v", got)
	}
	if got := startsOf(t, oneByOne(page)); !maps.Equal(got, map[string]float64{"graph": 0, "labels": 10, "timeline": 11, "advice": 12}) {
		t.Errorf("one by one, the requests start at %v", got)
	}
}

func TestDrilldownHasSixPanelsOpenAfterTheListOfServices(t *testing.T) {
	page := drilldownPage(query{step: time.Second}, []string{"a", "b", "c", "d", "e", "f", "g"})
	page[0].step = time.Second
	starts := startsOf(t, page)
	for service, want := range map[string]float64{"a": 1, "f": 1, "g": 2} {
		if got := starts["SelectSeries of "+service]; got != want {
			t.Errorf("the panel of %s starts at %v s, want %v", service, got, want)
		}
	}
}
