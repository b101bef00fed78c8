package main

import (
	"encoding/json"
	"io"
	"math"
	"slices"
	"testing"
	"time"
)

func TestThePhasesOfAReplayHaveEachRecordedSampleOnce(t *testing.T) {
	recordings := openStagedRecordings("../recordings/scorecard")
	for _, name := range []string{"go-carrier", "python-base-1", "node-base-1"} {
		var total time.Duration
		for phase := range recordings.pods[name].Phases {
			uploads := recordings.cut(name, []int{phase}, testEnd)
			for i, u := range uploads {
				uploads[i] = u.relabelled("shop", "shop-1", "1.0")
			}
			cpu, span := sentCPU(webRuntime{timeIsEnd: name == "node-base-1"}, uploads, "")
			total += cpu
			if max(span.from.Sub(testEnd).Abs(), span.until.Sub(testEnd.Add(stagedPhase)).Abs()) > stagedUploadInterval {
				t.Errorf("phase %d of %s is from %v until %v", phase, name, span.from, span.until)
			}
		}
		if want := recordings.pods[name].SentMs; total.Milliseconds() != want {
			t.Errorf("%s: got %v, want %d ms", name, total, want)
		}
	}
}

func TestOnlyTheFirstRowCanNameTheCause(t *testing.T) {
	incident := trial{runtime: "go", stagedEvent: stagedEvent{Causes: map[string]string{"go": "main.load"}, Endpoint: "GET /list"}}
	for text, want := range map[string]grade{
		`[]`:                      gradeMiss,
		`[{"name": "main.load"}]`: gradeRight,
		`[{"name": "main.load", "kind": "faster"}]`:                   gradeWrongDirection,
		`[{"name": "sql.Query", "callers": [{"name": "main.load"}]}]`: gradeRight,
		`[{"name": "serve", "summary": "in GET /list"}]`:              gradeRight,
		`[{"name": "serve", "folded": ["main.load"]}]`:                gradeMiss,
		`[{"name": "serve"}, {"name": "main.load"}]`:                  gradeMiss,
	} {
		var rows []verdictRow
		check(json.Unmarshal([]byte(text), &rows))
		if got := incident.judgeRows(rows, "name").grade; got != want {
			t.Errorf("%s: got %s, want %s", text, got, want)
		}
	}
}

func TestAFindingNeedsTheLabelAndTheEndOfItsIncident(t *testing.T) {
	incident := trial{runtime: "go", stagedEvent: stagedEvent{Causes: map[string]string{"go": "main.f|main.g|a.js:(anonymous:7)"},
		HasEnded: true, Label: &findingLabel{"tenant", "a"}}}
	for text, want := range map[string]grade{
		`[{"function": "main.g", "endedMs": 1, "label": {"name": "tenant", "value": "a"}}]`:                                  gradeRight,
		`[{"function": "main.g", "endedMs": 1, "label": {"name": "tenant", "value": "b"}}]`:                                  gradeMiss,
		`[{"function": "a.js:(anonymous)", "source": {"line": 7}, "endedMs": 1, "label": {"name": "tenant", "value": "a"}}]`: gradeRight,
		`[{"function": "a.js:(anonymous)", "source": {"line": 8}, "endedMs": 1, "label": {"name": "tenant", "value": "a"}}]`: gradeMiss,
		`[{"function": "main.g", "endedMs": 1}]`:                                                                             gradeMiss,
		`[{"function": "main.f", "label": {"name": "tenant", "value": "a"}}]`:                                                gradeMiss,
	} {
		var rows []verdictRow
		check(json.Unmarshal([]byte(text), &rows))
		if got := incident.judgeListed(rows).grade; got != want {
			t.Errorf("%s: got %s, want %s", text, got, want)
		}
	}
}

func TestADrawnVersionAddsAboutWhatTheTimersHaveMeasured(t *testing.T) {
	service := readChangedService("../recordings", "py-beautifulsoup")
	if added := service.added(handlerMix{}); added < 0.09 || added > 0.14 {
		t.Errorf("got %.3f, want about 0.114", added)
	}
	if added := service.added(handlerMix{"find_offers": 0}); math.Abs(added) > 1e-9 {
		t.Errorf("got %.3f without the changed handler", added)
	}
}

func TestOnlyAFindingThatAlertsIsAFalseAlarm(t *testing.T) {
	rows := []verdictRow{{"function": "main.f"}}
	for want, report := range map[grade]findingsReport{
		gradeRight:      {},
		gradeListed:     {Notices: rows},
		gradeFalseAlarm: {Regressions: rows, Notices: rows},
	} {
		if got := report.unlessAlerting(trial{}.judgeListed(report.listed())).grade; got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestTheScoreAllowsOneMissInTenAndNothingElse(t *testing.T) {
	result := func(isIncident bool, g grade) trialResult {
		return trialResult{isIncident: isIncident, byCheck: map[string]judgement{"findings": {grade: gradeRight}, "compare": {grade: g}}}
	}
	for _, c := range []struct {
		right int
		other trialResult
		fails bool
	}{
		{9, result(true, gradeMiss), false},
		{8, result(true, gradeMiss), true},
		{9, result(true, gradeWrongDirection), true},
		{9, result(false, gradeFalseAlarm), true},
		{9, result(false, gradeNotJudged), false},
		{9, result(false, gradeListed), false},
	} {
		b := &bench{out: io.Discard}
		reportScore(b, append(slices.Repeat([]trialResult{result(true, gradeRight)}, c.right), c.other))
		if b.failed.Load() != c.fails {
			t.Errorf("%+v", c)
		}
	}
}
