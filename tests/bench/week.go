package main

import (
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"
)

const (
	weekDays = 7
	// maxListedInWeek is the number of findings that ten services may have. None of them may alert.
	maxListedInWeek = 1
	// weekTimeout lets a debug build examine all services.
	weekTimeout = 30 * time.Minute
)

// A week is harmless, so each finding is false.
type week struct {
	Services int
	Every    time.Duration
	End      time.Time
}

func declareWeek(flags *flag.FlagSet) func(*bench) {
	services := countFlag(flags, "services", len(weekServices), "services")
	every := flags.Duration("every", 10*time.Minute, "the length of a profile")
	dir := flags.String("recordings", besideSources("../recordings/scorecard"), "the `folder` of the recordings")
	asJSON := flags.Bool("json", false, "print each finding as JSON")
	return func(b *bench) {
		if b.url != "" || b.s3 || *every < time.Minute || *every%time.Minute != 0 || time.Hour%*every != 0 {
			abortf("this scenario takes neither -url nor -s3, and -every must be whole minutes that divide an hour")
		}
		s := &server{target: b.target, bench: b}
		s.flags = append([]string{"-regressions.enabled=false", "-querier.timeout=" + weekTimeout.String()}, s.flags...)
		w := week{Services: *services, Every: *every, End: b.dataEnd()}
		if saved, err := os.ReadFile(filepath.Join(b.dir, "week.json")); b.dir != "" && err == nil {
			check(json.Unmarshal(saved, &w))
			s.useFolder(must(filepath.Abs(filepath.Join(b.dir, "server-1"))))
			s.start(withoutCompaction)
		} else {
			s.useFolder(b.folder())
			s.start(withoutCompaction)
			spent := s.measure(func() { w.push(s, openStagedRecordings(*dir)) })
			b.say("push of %v: %v", s.ledger.totals(), spent)
			check(os.WriteFile(filepath.Join(b.root, "week.json"), must(json.Marshal(w)), 0o644))
		}
		b.say("# %d services with profiles of %v; %v", w.Services, w.Every, s)
		w.ask(s, *asJSON)
	}
}

func (w week) start() time.Time { return w.End.Add(-weekDays * day) }

// push begins a day before the week, which is the baseline of its first day. A restart flushes each day.
func (w week) push(s *server, recordings *stagedRecordings) {
	var runs []*weekRun
	minutes := map[string]*weekMinutes{}
	for i := range w.Services {
		service := weekServices[i%len(weekServices)]
		if minutes[service.runtime] == nil {
			minutes[service.runtime] = newWeekMinutes(recordings, service.runtime)
		}
		name := fmt.Sprint(service.runtime, "-", i)
		r := randomFor(s.bench.seed, name)
		runs = append(runs, &weekRun{weekService: service, name: name, minutes: minutes[service.runtime], random: r,
			peak: 12*time.Hour + time.Duration(r.IntN(6))*time.Hour})
	}
	for begin := w.start().Add(-day); begin.Before(w.End); begin = begin.Add(day) {
		parallel(4, slices.Values(runs), func(run *weekRun) {
			for at := begin; at.Before(begin.Add(day)); at = at.Add(w.Every) {
				for _, period := range run.next(at, w.Every) {
					run.minutes.push(s, period)
				}
			}
		})
		s.checkAllAccepted()
		s.restart()
	}
}

// ask counts a finding once, although several answers may have it.
func (w week) ask(s *server, asJSON bool) {
	b := s.bench
	s.client.http.Timeout = weekTimeout
	spans := []timeSpan{{w.start(), w.End}}
	for from := w.start(); from.Before(w.End); from = from.Add(day) {
		spans = append(spans, timeSpan{from, from.Add(day)})
	}
	listed, alerting := map[any]bool{}, map[any]bool{}
	var lines, unexamined []string
	b.say("\n%s", tableHead("from", "days", "examined", "listed", "alerting", "CPU ms"))
	for _, span := range spans {
		var report findingsReport
		spent := s.measure(func() { report = s.findingsOf(query{start: span.from, end: span.until}) })
		var examined fraction
		for _, subject := range report.subjects() {
			if examined.add(subject.Status == "examined"); subject.Status != "examined" {
				unexamined = append(unexamined, fmt.Sprintf("%s of %s is %s: %s", subject.ProfileType, subject.Service, subject.Status, subject.Reason))
			}
		}
		b.say("%s", tableRow(span.from.UTC().Format("Mon 2006-01-02"), fmt.Sprint(span.until.Sub(span.from).Hours()/24), examined.String(),
			fmt.Sprint(len(report.listed())), fmt.Sprint(len(report.Regressions)), figure(spent.cpuMS)))
		if report.Partial || examined.part == 0 {
			b.fail("WRONG the answer is partial, or nothing was examined")
		}
		for _, row := range report.Regressions {
			alerting[row["id"]] = true
		}
		for _, row := range report.listed() {
			if !listed[row["id"]] {
				listed[row["id"]] = true
				lines = append(lines, describeFinding(row, asJSON))
			}
		}
	}
	b.say("")
	slices.Sort(unexamined)
	for _, line := range append(slices.Compact(unexamined), lines...) {
		b.say("- %s", line)
	}
	allowed := maxListedInWeek * ((w.Services + len(weekServices) - 1) / len(weekServices))
	b.say("different findings: %d listed, %d of them alerting", len(listed), len(alerting))
	if len(listed) > allowed || len(alerting) > 0 {
		b.fail("WRONG want at most %d listed, and none alerting", allowed)
	}
}

func describeFinding(row verdictRow, asJSON bool) string {
	if asJSON {
		return string(must(json.Marshal(row)))
	}
	return fmt.Sprint(row["profileType"], ": ", row["summary"])
}
