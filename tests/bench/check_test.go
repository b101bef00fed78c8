package main

import (
	"errors"
	"fmt"
	"io"
	"testing"
	"time"
)

func TestAnAnswerNeedsAcknowledgedProfilesAndMayHaveFailedOnes(t *testing.T) {
	s := &server{bench: &bench{out: io.Discard}}
	push := func(service string, age time.Duration, cpuNanos int64, err error) {
		r := record{series: newSeries("service_name", service), timeMS: testEnd.Add(-age).UnixMilli(), cpuNanos: cpuNanos}
		s.ledger.add([]record{r}, 0, 0, err)
	}
	push("a", time.Minute, 10, nil)
	push("a", time.Minute, 5, errors.New("timeout"))
	push("a", 2*time.Hour, 100, nil)
	push("a", -time.Minute, 100, nil)
	push("b", time.Minute, 100, nil)
	q := query{method: flameGraph, service: "a", start: testEnd.Add(-time.Hour), end: testEnd, asJSON: true}
	for total, right := range map[int]bool{0: false, 9: false, 10: true, 15: true, 16: false, 110: false} {
		body := fmt.Appendf(nil, `{"flamegraph": {"total": "%d"}}`, total)
		if s.verify(reply{query: q, response: response{raw: body}}) != right {
			t.Errorf("a total of %d: want right = %v", total, right)
		}
	}
}

func TestTheWatermarkWaitsForTheOldestRequest(t *testing.T) {
	var w watermark
	for _, step := range [][2]int{{1, 0}, {2, 0}, {0, 3}, {4, 3}, {3, 5}} {
		if w.answered(step[0]); w.firstUnanswered() != step[1] {
			t.Errorf("after %d it is at %d, want %d", step[0], w.firstUnanswered(), step[1])
		}
	}
}

func TestAMetricIsItsWholeName(t *testing.T) {
	m := metrics("# HELP a 5\na{k=\"x y\"} 1\na{k=\"z\"} 2\na_total 4\nb 8\n")
	if got := [3]float64{m.sum("a"), m.sumWhere("a", `k="z`), m.sum("b")}; got != [3]float64{3, 2, 8} {
		t.Errorf("got %v", got)
	}
}

func TestAComparisonHasMediansAndTheirRatio(t *testing.T) {
	var c comparison
	for _, v := range []float64{9, 1, 2} {
		c.add(0, "both", v)
		c.add(1, "both", 4)
	}
	c.add(0, "one", 7)
	want := "| figure | new | old | ratio |\n|---|---|---|---|\n| both | 2 | 4 | 0.500 |\n| one | 7 | - | - |"
	if got := c.markdown("new", "old"); got != want {
		t.Errorf("got\n%s", got)
	}
}
