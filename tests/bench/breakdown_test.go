package main

import (
	"io"
	"net/http"
	"testing"
	"time"
)

func TestABreakdownNeedsEachRowAndACompleteAnswer(t *testing.T) {
	const a = `{"labels": [{"value": "a"}], "points": [{"value": 400}, {"value": 600}]}`
	const b = `{"labels": [{"value": "b"}], "points": [{"value": 3000}]}`
	s := &server{bench: &bench{out: io.Discard}}
	r := reply{query: query{method: timeSeries, groupBy: "pod"}, response: response{raw: []byte(`{"series": [` + a + "," + b + "]}")}}
	right := breakdown{"a": 1000, "b": 3000}
	if !s.verifyBreakdown(r, right) {
		t.Error("the right answer is refused")
	}
	for _, wrong := range []breakdown{{"a": 3000, "b": 1000}, {"a": 1000}, {"a": 1000, "b": 3000, "c": 1}, {"a": 1000, "b": 3010}} {
		if s.verifyBreakdown(r, wrong) {
			t.Errorf("the answer is accepted for %v", wrong)
		}
	}
	if r.header = (http.Header{"X-Flamestore-Missing": {"a block"}}); s.verifyBreakdown(r, right) {
		t.Error("a partial answer is accepted")
	}
}

func TestAULIDBeginsWithItsTime(t *testing.T) {
	if got := ulidPrefix(time.UnixMilli(1469918176385)); got != "01ARYZ6S41" {
		t.Errorf("got %s", got)
	}
}
