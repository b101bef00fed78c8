package main

import (
	"encoding/json"
	"fmt"
	"math"
	"net/url"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

const (
	// A comparison leaves out the start of the pods, and the uploads that reach into the next phase.
	comparedFrom  = 2 * time.Minute
	comparedUntil = stagedPhase - stagedUploadInterval/2
	// gateDuration replaces the default of --min-duration, which is longer than a phase.
	gateDuration = "8m"

	exitRegression    = 1
	exitUndecided     = 9
	exitTooLittleData = 10

	// maxSizeError is the part by which the size of a finding may differ from what the totals give.
	maxSizeError = 0.1
)

// linesOfRequests are about the traffic, and precede the change of the total.
var linesOfRequests = regexp.MustCompile(`(?m)^requests .*\n(.* has .* requests.*\n)*`)

var signedPercentage = regexp.MustCompile(`([+-][\d.]+|\b0\.0) ?%`)

var judges = []struct {
	name  string
	judge func(trial) judgement
}{
	{"findings", trial.judgeFindings},
	{"compare", trial.judgeComparison},
	{"headline", trial.judgeHeadline},
	{"growth", trial.judgeGrowth},
	{"diff-gate", trial.judgeDiffGate},
	{"rollout-gate", trial.judgeRolloutGate},
}

// A trial is an event in one runtime, which is replayed as a service of its own.
type trial struct {
	stagedEvent
	runtime        string
	origin         time.Time
	server         *server
	flamectl       string
	printsFindings bool
}

func (t trial) service() string { return t.runtime + "-" + t.Name }

// causes has several functions if each of them is a right answer.
func (t trial) causes() []string { return strings.Split(t.Causes[t.runtime], "|") }

func (t trial) slot(n int) time.Time { return t.origin.Add(time.Duration(n) * stagedPhase) }

func (t trial) end() time.Time { return t.slot(t.slots()) }

func (t trial) selector() string { return fmt.Sprintf("{service_name=%q}", t.service()) }

func (t trial) judge() trialResult {
	result := trialResult{isIncident: t.isIncident(), byCheck: map[string]judgement{}}
	for _, j := range judges {
		if slices.Contains(t.Checks, j.name) {
			result.byCheck[j.name] = j.judge(t)
		}
	}
	if len(result.byCheck) != len(t.Checks) {
		abortf("%s has an unknown check among %v", t.Name, t.Checks)
	}
	return result
}

// A verdictRow is a finding, a cause of a comparison, or a function that grows.
type verdictRow map[string]any

// names reports whether a text of the row, or its first caller, has the name. Folded functions do not count.
func (r verdictRow) names(name string) bool {
	for field, value := range r {
		if text, _ := value.(string); field != "related" && strings.Contains(text, name) {
			return true
		}
	}
	// A row has the line of a closure in its source, and not in its name.
	if source, _ := r["source"].(map[string]any); source != nil {
		functions := fmt.Sprintln(r["function"], r["name"], r["caller"])
		if strings.Contains(strings.ReplaceAll(functions, "(anonymous)", fmt.Sprintf("(anonymous:%v)", source["line"])), name) {
			return true
		}
	}
	if callers, _ := r["callers"].([]any); len(callers) > 0 {
		first, _ := callers[0].(map[string]any)
		return verdictRow(first).names(name)
	}
	return false
}

// judgeRows wants the cause of an incident in the first row, and no row for a harmless event.
func (t trial) judgeRows(rows []verdictRow, nameField string) judgement {
	if len(rows) == 0 {
		if t.isIncident() {
			return judgement{gradeMiss, "nothing"}
		}
		return judgement{grade: gradeRight}
	}
	first := rows[0]
	name := fmt.Sprint(first[nameField])
	switch {
	case !t.isIncident():
		return judgement{gradeFalseAlarm, name}
	case first["kind"] == "faster":
		return judgement{gradeWrongDirection, name + " is faster"}
	case slices.ContainsFunc(t.causes(), first.names), t.Endpoint != "" && first.names(t.Endpoint):
		return judgement{gradeRight, name}
	default:
		return judgement{gradeMiss, name}
	}
}

func (t trial) get(route string, answer any) {
	values := url.Values{"query": {t.selector()}, "from": {unixText(t.origin)}, "until": {unixText(t.end())}}
	check(json.Unmarshal(must(t.server.client.get(t.server.urlOf("query-frontend")+route+"?"+values.Encode())), answer))
}

func unixText(t time.Time) string { return fmt.Sprint(t.Unix()) }

func (t trial) judgeFindings() judgement {
	report := t.server.findingsOf(query{service: t.service(), start: t.origin, end: t.end()})
	rows := report.listed()
	isExamined := slices.ContainsFunc(report.Services, func(c subjectCheck) bool { return c.Status == "examined" })
	if !t.isIncident() && !isExamined && len(rows) == 0 {
		return judgement{grade: gradeNotJudged}
	}
	result := t.judgeListed(rows)
	if result.grade == gradeRight && t.isIncident() && t.Creep == nil {
		result = t.judgeSize(rows[0], result.answer)
	}
	result = report.unlessAlerting(result)
	if result.grade != gradeRight && t.printsFindings {
		for _, row := range rows {
			t.server.bench.say("%s", describeFinding(row, true))
		}
	}
	return result
}

// judgeListed also wants the end and the label of an incident that has one.
func (t trial) judgeListed(rows []verdictRow) judgement {
	result := t.judgeRows(rows, "function")
	if !t.isIncident() || result.grade != gradeRight {
		return result
	}
	label, _ := rows[0]["label"].(map[string]any)
	switch {
	case t.HasEnded && rows[0]["endedMs"] == nil:
		return judgement{gradeMiss, result.answer + " without its end"}
	case t.Label != nil && (label["name"] != t.Label.Name || label["value"] != t.Label.Value):
		return judgement{gradeMiss, result.answer + " without its " + t.Label.Name}
	default:
		return result
	}
}

// judgeSize compares the measured change of a finding with the totals of the ranges that it names. These must also have about the
// totals of the phases around the event, in which the traffic is equal.
func (t trial) judgeSize(finding verdictRow, name string) judgement {
	var sized struct {
		Measured *struct {
			Change           float64
			Ranges           []findingWindow
			IsOfAllInstances bool
		}
		Baseline, Comparison findingWindow
	}
	check(json.Unmarshal(must(json.Marshal(finding)), &sized))
	measured := sized.Measured
	if measured == nil {
		return judgement{gradeRight, name}
	}
	changeBetween := func(left, right map[string]any) float64 {
		report := t.compare(left, right)
		if measured.IsOfAllInstances {
			return report.TotalChange
		}
		return report.Change
	}
	var sides []map[string]any
	for i, window := range []findingWindow{sized.Baseline, sized.Comparison} {
		selector := window.Query[strings.Index(window.Query, "{"):]
		if measured.Ranges != nil {
			window = measured.Ranges[i]
		}
		sides = append(sides, t.sideOf(selector, window.FromMs, window.UntilMs))
	}
	ofRanges := changeBetween(sides[0], sides[1])
	ofPhases := changeBetween(t.side(t.eventSlot()-1), t.side(t.eventSlot()))
	answer := fmt.Sprintf("%s, %+.0f %% of %+.0f %% (phases %+.0f %%)", name, 100*measured.Change, 100*ofRanges, 100*ofPhases)
	if math.Abs(measured.Change/ofRanges-1) > maxSizeError || math.Abs((1+measured.Change)/(1+ofPhases)-1) > maxSizeError {
		return judgement{gradeMiss, answer}
	}
	return judgement{gradeRight, answer}
}

type findingWindow struct {
	Query           string
	FromMs, UntilMs int64
}

func (t trial) judgeGrowth() judgement {
	var report struct{ Rows []verdictRow }
	t.get("/api/v1/growth", &report)
	return t.judgeRows(slices.DeleteFunc(report.Rows, func(r verdictRow) bool { return r["isSteady"] != true }), "name")
}

// compared returns the time of a side of a comparison.
func (t trial) compared(slot int) timeSpan {
	if t.IsJob {
		return timeSpan{from: t.slot(slot).Add(-time.Minute), until: t.slot(slot).Add(time.Minute)}
	}
	return timeSpan{from: t.slot(slot).Add(comparedFrom), until: t.slot(slot).Add(comparedUntil)}
}

func (t trial) side(slot int) map[string]any {
	span := t.compared(slot)
	return t.sideOf(t.selector(), span.from.UnixMilli(), span.until.UnixMilli())
}

func (t trial) sideOf(selector string, fromMs, untilMs int64) map[string]any {
	return map[string]any{"profileTypeID": t.Type, "labelSelector": selector, "start": fromMs, "end": untilMs}
}

type comparisonReport struct {
	Rows                []verdictRow
	Change, TotalChange float64
}

func (t trial) compare(left, right map[string]any) (report comparisonReport) {
	request := must(json.Marshal(map[string]any{"left": left, "right": right}))
	answer := must(t.server.send("query-frontend", "/api/v1/compare", typeJSON, request))
	check(json.Unmarshal(must(answer.body()), &report))
	return report
}

func (t trial) judgeComparison() judgement {
	var causes []verdictRow
	for _, row := range t.compare(t.side(t.eventSlot()-1), t.side(t.eventSlot())).Rows {
		if row["kind"] == "slower" || row["kind"] == "faster" && t.isIncident() {
			causes = append(causes, row)
		}
	}
	return t.judgeRows(causes, "name")
}

// changeOfTotal returns the first change that a user of flamectl diff sees, in percent.
func (t trial) changeOfTotal() (percent float64, isShown bool) {
	output, _ := t.diff()
	found := signedPercentage.FindStringSubmatch(linesOfRequests.ReplaceAllString(output, ""))
	if found == nil {
		return 0, false
	}
	return must(strconv.ParseFloat(found[1], 64)), true
}

func (t trial) judgeHeadline() judgement {
	percent, isShown := t.changeOfTotal()
	if !isShown {
		return t.withoutVerdict("no percentage")
	}
	answer := fmt.Sprintf("%+.1f%%", percent)
	if percent < t.MinChangePercent {
		return judgement{gradeWrongDirection, answer}
	}
	return judgement{gradeRight, answer}
}

func (t trial) judgeDiffGate() judgement {
	_, code := t.diff("--fail-if", "regression>5%")
	return t.judgeExit(code)
}

func (t trial) judgeRolloutGate() judgement {
	args := []string{"regressions", "--service", t.service(), "--fail", "--from", unixText(t.origin), "--until", unixText(t.end())}
	if version := t.Pods[len(t.Pods)-1].Version; version != t.Pods[0].Version {
		args = append(args, "--version", version, "--min-duration", gateDuration)
	}
	_, code := t.run(args...)
	return t.judgeExit(code)
}

func (t trial) judgeExit(code int) judgement {
	switch {
	case code == exitTooLittleData:
		return t.withoutVerdict("(too little data)")
	case code == exitUndecided:
		return t.withoutVerdict("(undecided)")
	case (code == exitRegression) == t.isIncident():
		return judgement{grade: gradeRight}
	case t.isIncident():
		return judgement{gradeMiss, "passes"}
	default:
		return judgement{gradeFalseAlarm, "fails"}
	}
}

func (t trial) withoutVerdict(reason string) judgement {
	if t.isIncident() {
		return judgement{gradeMiss, reason}
	}
	return judgement{gradeNotJudged, reason}
}

func (t trial) diff(more ...string) (output string, code int) {
	left := t.compared(t.eventSlot() - 1)
	right := t.compared(t.eventSlot())
	return t.run(append([]string{"diff", t.selector(), "--type", t.Type,
		"--left-from", unixText(left.from), "--left-until", unixText(left.until),
		"--right-from", unixText(right.from), "--right-until", unixText(right.until)}, more...)...)
}

func (t trial) run(args ...string) (output string, code int) {
	command := exec.Command(t.flamectl, args...)
	command.Env = []string{"FLAMESTORE_URL=" + t.server.urlOf("query-frontend")}
	if t.server.tenant != "" {
		command.Env = append(command.Env, "FLAMESTORE_TENANT="+t.server.tenant)
	}
	text, err := command.CombinedOutput()
	code = command.ProcessState.ExitCode()
	if code != 0 && code != exitRegression && code != exitUndecided && code != exitTooLittleData {
		abortf("%s: %w\n%s", command, err, text)
	}
	return string(text), code
}
