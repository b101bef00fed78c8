package main

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// alertSteps are in the order of a run. The cluster does not grow again after its scale-down.
var alertSteps = steps{"upgrade", "absent", "throttle", "outage", "scale-down", "space"}

// checkAlerts runs the steps that are about alerts, and prints their table.
func (f *faults) checkAlerts(chosen steps) {
	b := f.server.bench
	work := map[string]func() []problem{
		"upgrade":    func() []problem { return f.undisturbed(f.restartInTurn) },
		"absent":     func() []problem { return f.disturbed(f.removeCompactors, "FlamestoreRoleAbsent") },
		"throttle":   func() []problem { return f.disturbed(f.throttleBucket, "FlamestoreBucketFailing") },
		"outage":     func() []problem { return f.disturbed(f.cutAll, "FlamestorePushesFailing", "FlamestoreBucketFailing") },
		"scale-down": func() []problem { return f.undisturbed(f.scaleDown) },
		"space":      f.fillVolume,
	}
	rows := []string{tableHead("step", "s", "alerts that fired", "failures")}
	for _, name := range alertSteps {
		if !chosen.has(name) {
			continue
		}
		b.say("%s", name)
		begin := b.clock.now()
		problems := work[name]()
		f.report(name, problems)
		fired := strings.Join(f.prometheus.firedSince(begin), ", ")
		rows = append(rows, tableRow(name, figure(b.clock.now().Sub(begin).Seconds()), fired, fmt.Sprint(len(problems))))
	}
	b.say("\n%s", strings.Join(rows, "\n"))
}

// disturbed requires that a fault raises the alerts, and that all alerts end after it. Requests may fail meanwhile.
func (f *faults) disturbed(inflict func() (end func()), alerts ...string) (problems []problem) {
	stop := f.traffic.start()
	end := inflict()
	for _, alert := range alerts {
		problems = append(problems, f.prometheus.awaitAlert(alert, "")...)
	}
	end()
	f.server.awaitWhole()
	problems = append(problems, f.prometheus.awaitQuiet()...)
	stop()
	return append(problems, f.traffic.checkTotals()...)
}

// undisturbed requires that an orderly change causes no alert, no warning and no failed request.
func (f *faults) undisturbed(change func()) []problem {
	s, clock := f.server, f.server.bench.clock
	before := s.ledger.totals()
	stop := f.traffic.start()
	problems := f.prometheus.awaitQuiet()
	begin := clock.now()
	change()
	clock.sleep(3 * scrapeInterval)
	problems = append(problems, f.prometheus.awaitQuiet()...)
	asked := stop()
	_, wrongAnswers := checkAnswers(asked, s.ledger.records())
	for _, alert := range f.prometheus.firedSince(begin) {
		problems = append(problems, problem{"false alerts", alert})
	}
	return slices.Concat(problems, wrongAnswers, failedPushes(before, s.ledger.totals()), s.warningsSince(begin))
}

// warningsSince includes errors, and the logs of processes that have stopped.
func (s *server) warningsSince(begin time.Time) (problems []problem) {
	firstStamp := "ts=" + begin.UTC().Format("2006-01-02T15:04:05.000Z")
	for _, path := range must(filepath.Glob(filepath.Join(s.dir, "*.log"))) {
		for line := range strings.Lines(string(must(os.ReadFile(path)))) {
			if line >= firstStamp && (strings.Contains(line, " level=warn ") || strings.Contains(line, " level=error ")) {
				problems = append(problems, problem{"warnings", filepath.Base(path) + ": " + strings.TrimSpace(line)})
			}
		}
	}
	return problems
}

// restartInTurn is a rolling upgrade to the same program.
func (f *faults) restartInTurn() {
	s := f.server
	for _, p := range slices.Clone(s.processes) {
		s.terminate(p)
		s.startAgain(p)
		s.awaitWhole()
	}
}

// scaleDown removes the last process of each role.
func (f *faults) scaleDown() {
	s := f.server
	var leaving []*process
	for _, role := range faultRoles {
		all := s.processesOf(role)
		leaving = append(leaving, all[len(all)-1])
	}
	s.processes = f.remove(leaving)
	s.awaitWhole()
}

// remove stops processes, which are then no targets, like deleted pods. It returns the others.
func (f *faults) remove(leaving []*process) []*process {
	others := slices.DeleteFunc(slices.Clone(f.server.processes), func(p *process) bool { return slices.Contains(leaving, p) })
	f.prometheus.scrape(others)
	f.server.terminate(leaving...)
	return others
}

func (f *faults) removeCompactors() (end func()) {
	s := f.server
	compactors := s.processesOf("compactor")
	f.remove(compactors)
	return func() {
		for _, p := range compactors {
			s.startAgain(p)
		}
		f.prometheus.scrape(s.processes)
	}
}

func (f *faults) throttleBucket() (end func()) {
	f.isThrottled.Store(true)
	return func() { f.isThrottled.Store(false) }
}

// cutAll takes the bucket from all processes. Pushes then fail, because their copies are synchronous.
func (f *faults) cutAll() (end func()) {
	setAll := func(state linkState) {
		for _, l := range f.server.links {
			l.set(state)
		}
	}
	setAll(linkResetting)
	return func() { setAll(linkOpen) }
}
