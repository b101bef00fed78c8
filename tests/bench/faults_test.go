package main

import (
	"context"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"
)

func TestAProbeInFlightHidesNoLostOrDoubledOne(t *testing.T) {
	var records []record
	for n := range 3 {
		u := probe(n, testEnd.Add(time.Duration(n)*time.Second))
		records = append(records, record{series: u.series, timeMS: u.at.UnixMilli(), cpuNanos: u.pprof.cpuNanos})
	}
	// The last probe is in flight.
	for copies, want := range map[[3]int64][]string{
		{1, 1, 0}: nil,
		{1, 1, 1}: nil,
		{0, 1, 1}: {tooLittle},
		{2, 1, 0}: {tooMuch},
		{1, 0, 2}: {tooLittle, tooMuch},
	} {
		self := map[string]int64{}
		for i, r := range records {
			self[probeFrame(r.timeMS)] = copies[i] * r.cpuNanos
		}
		var got []string
		for _, p := range checkProbes(self, records, 2) {
			got = append(got, p.kind)
		}
		if !slices.Equal(got, want) {
			t.Errorf("copies %v: got %q, want %q", copies, got, want)
		}
	}
}

func TestABalancerRepeatsOnlyServerErrors(t *testing.T) {
	for status, fails := range map[int]bool{http.StatusServiceUnavailable: false, http.StatusBadRequest: true} {
		// The first request goes to the second address.
		b := newBalancer(t.Context(), newClient(""), systemClock{}, fakeServer(t, http.StatusOK, ""), fakeServer(t, status, ""))
		if _, err := b.send("/Push", typeProto, nil); (err != nil) != fails {
			t.Errorf("status %d: error %v", status, err)
		}
	}
}

func TestALinkCanBeCutAndOpened(t *testing.T) {
	upstream := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	defer upstream.Close()
	l, c := newLink(upstream.Listener.Addr().String()), newClient("")
	defer l.close()
	for _, state := range []linkState{linkOpen, linkSilent, linkOpen, linkResetting, linkOpen} {
		l.set(state)
		limit := time.Minute
		if state == linkSilent {
			limit = 50 * time.Millisecond
		}
		ctx, cancel := context.WithTimeout(t.Context(), limit)
		_, err := c.sendWithin(ctx, "http://"+l.address(), "", nil)
		if (err == nil) != (state == linkOpen) || (ctx.Err() != nil) != (state == linkSilent) {
			t.Errorf("state %d: error %v", state, err)
		}
		cancel()
	}
}

func TestQuickRulesKeepTheirThresholds(t *testing.T) {
	for shipped, want := range map[string]string{
		"for: 10m":                          "for: 30s",
		"rate(errors[5m]) > 0.05":           "rate(errors[15s]) > 0.05",
		"min_over_time(x[1d:5m])":           "min_over_time(x[60s:15s])",
		"process_start_time_seconds < 3600": "process_start_time_seconds < 60",
	} {
		if got := quickRules(shipped); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestEachTargetOfOverloadCanBeMissed(t *testing.T) {
	const capacity, quota = 10, 0.1
	for want, spoil := range map[string]func(*phase){
		"":                    func(*phase) {},
		"of the capacity":     func(p *phase) { p.outcomes[0].answered = p.end() },
		"p99 of refusals":     func(p *phase) { p.outcomes[29].answered = p.begin.Add(2 * time.Second) },
		"quiet tenant":        func(p *phase) { p.outcomes[29].tenant = quietTenant },
		"not stored":          func(p *phase) { p.lost = 1 },
		"generator":           func(p *phase) { p.outcomes = p.outcomes[:20] },
		"capacity is too low": func(p *phase) { p.perSecond, p.cores[3] = 0, quota/2 },
	} {
		p := &phase{perSecond: 3 * capacity, begin: testEnd, length: time.Second, cores: []float64{0, 0, quota, quota}}
		for n := range 3 * capacity {
			p.add(outcome{sent: p.begin, answered: p.begin})
			if n >= leastOfCapacity*capacity {
				p.outcomes[n].refusal = "503 unavailable"
			}
		}
		spoil(p)
		if got := p.problems(capacity, quota); len(got) != min(len(want), 1) || !strings.Contains(strings.Join(got, ""), want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
