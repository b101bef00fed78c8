package main

import (
	"fmt"
	"io"
	"net/http"
	"net/url"
	"time"
)

const (
	// analysedLength is the range that the continuous evaluation analyses, without its baseline.
	analysedLength = 3 * time.Hour
	// usualSubjects are CPU time and memory in use. The other types of a service can only have notices.
	usualSubjects = 2
)

// storeHistory pushes the past of the first services, and has it compacted.
func (e *evaluation) storeHistory(services int, every time.Duration) {
	s := e.server
	e.withHistory = services
	e.store(s, e.podsOf(services, 0), e.begin.Add(-historyLength).Truncate(time.Hour), e.begin, every, time.Hour)
	s.checkAccepted()
	s.compactFully()
	s.bench.say("history of %d services: %v; %s", services, s.ledger.totals(), byLevel(must(s.blocks())))
}

// analyse asks for the regressions of all services with a history.
func (e *evaluation) analyse(services int) {
	s := e.server
	s.restart()
	for _, caches := range []string{"cold", "warm"} {
		spent, findings := s.analyse(query{start: e.begin.Add(-analysedLength), end: e.begin}, services*usualSubjects)
		s.bench.say("analysis of %d services, %s: %v; %d findings", services, caches, spent, findings)
		if caches == "cold" {
			e.analysisMS = spent.cpuMS / float64(services)
		}
	}
}

// analyse asks for the regressions of a selection, all of whose subjects must be examined. It returns their number.
func (s *server) analyse(q query, subjects int) (cost, int) {
	var report findingsReport
	spent := s.measure(func() { report = s.findingsOf(q) })
	if len(report.Services) != subjects {
		s.bench.fail("WRONG analysis: got %d profile types of services, want %d", len(report.Services), subjects)
	}
	for _, one := range report.subjects() {
		if one.Status != "examined" {
			s.bench.fail("WRONG analysis: %s of %s is %s: %s", one.ProfileType, one.Service, one.Status, one.Reason)
		}
	}
	return spent, len(report.listed())
}

// export reads the CPU samples of the first service's history.
func (e *evaluation) export() {
	s := e.server
	q := query{service: serviceName(0), start: e.begin.Add(-historyLength), end: e.begin}
	s.restart()
	idleMiB := s.sumOverProcesses((*process).residentMiB)
	spent, bytes := s.export(q)
	profiles := q.expected(s.ledger.records(), false) / int64(e.events*cpuPeriod)
	s.bench.say("export of %d profiles as Arrow, cold: %s MB; %v, of which %s before it", profiles, figure(float64(bytes)/1e6), spent, figure(idleMiB))
}

// export reads CPU samples as Arrow, and returns their size. A failed export is a broken response.
func (s *server) export(q query) (spent cost, bytes int64) {
	values := url.Values{"query": {cpuProfileType + q.selector()}, "format": {"arrow"},
		"from": {fmt.Sprint(q.start.UnixMilli())}, "until": {fmt.Sprint(q.end.UnixMilli())}}
	spent = s.measure(func() {
		// The client of the server has a timeout, and keeps whole responses.
		streaming := http.Client{Transport: s.client.http.Transport}
		answer := must(streaming.Get(s.urlOf("query-frontend") + "/api/v1/query?" + values.Encode()))
		defer answer.Body.Close()
		if answer.StatusCode != http.StatusOK {
			abortf("export: %s", answer.Status)
		}
		bytes = must(io.Copy(io.Discard, answer.Body))
	})
	return spent, bytes
}
