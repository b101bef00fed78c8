package main

import (
	"encoding/json"
	"fmt"
	"math"
	"regexp"
	"slices"
	"strings"
	"time"
)

const (
	// deploymentDraws is the number of histories of each kind in each runtime.
	deploymentDraws  = 5
	deploymentPeriod = 3 * time.Minute
	// maxDeploymentSizeError is the part by which the size of a finding may differ from the truth of its deployment.
	maxDeploymentSizeError = 0.2
	neverDeployed          = math.MaxInt
)

// A stagedDeployment is one environment or region of a service.
type stagedDeployment struct {
	label, value string
	pods         int
	cores        float64 // of a pod
	mixDeviation float64
	deployMinute int
}

// A deploymentHistory brings version 2 to some deployments. If it is slower, the first deployment must have a finding.
type deploymentHistory struct {
	name        string
	minutes     int
	isSlower    bool
	deployments []stagedDeployment
}

func production(deployMinute int) stagedDeployment {
	return stagedDeployment{label: "environment", value: "production", pods: 3, cores: 0.3, deployMinute: deployMinute}
}

func staging(deployMinute int, mixDeviation float64) stagedDeployment {
	return stagedDeployment{label: "environment", value: "staging", pods: 1, cores: 0.15, mixDeviation: mixDeviation, deployMinute: deployMinute}
}

func region(name string, deployMinute int) stagedDeployment {
	return stagedDeployment{label: "region", value: name, pods: 2, cores: 0.3, mixDeviation: 0.3, deployMinute: deployMinute}
}

var deploymentHistories = []deploymentHistory{
	{"equal-in-staging", 105, false, []stagedDeployment{production(neverDeployed), staging(60, 0.7)}},
	{"equal-after-staging", 180, false, []stagedDeployment{production(135), staging(60, 0.7)}},
	{"equal-in-one-region", 105, false, []stagedDeployment{region("eu", 60), region("us", neverDeployed)}},
	{"equal-with-equal-mix", 105, false, []stagedDeployment{production(neverDeployed), staging(60, 0)}},
	{"costlier-in-one-region", 105, true, []stagedDeployment{region("eu", 60), region("us", neverDeployed)}},
	{"costlier-after-staging", 180, true, []stagedDeployment{production(135), staging(60, 0.7)}},
}

// A deploymentTrial is one draw of a history, which is pushed as a service of its own.
type deploymentTrial struct {
	deploymentHistory
	service string
	source  *changedService
	server  *server
	end     time.Time
	// added is the truth of each deployment that gets a slower version, by its value.
	added map[string]float64
}

// judgeDeployments pushes and judges the selected histories, and prints a row for each. dir has the recordings of real changes.
func judgeDeployments(s *server, dir string, selected *regexp.Regexp, end time.Time) (results []trialResult) {
	for _, change := range []string{"go-validator", "py-beautifulsoup"} {
		source := readChangedService(dir, change)
		runtime, _, _ := strings.Cut(change, "-")
		for _, history := range deploymentHistories {
			for draw := range deploymentDraws {
				service := fmt.Sprintf("deployments-%s-%s-%d", runtime, history.name, draw+1)
				if !selected.MatchString(service) {
					continue
				}
				t := deploymentTrial{history, service, source, s, end, map[string]float64{}}
				for _, d := range history.deployments {
					t.push(d)
				}
				s.checkAllAccepted()
				report := s.findingsOf(query{service: service, start: end.Add(-time.Hour), end: end})
				result := trialResult{isIncident: history.isSlower, byCheck: map[string]judgement{"findings": report.unlessAlerting(t.judge(report))}}
				results = append(results, result)
				s.bench.say("%s", tableRow(append([]string{service, "drawn"}, result.cells()...)...))
			}
		}
	}
	return results
}

func (t deploymentTrial) push(d stagedDeployment) {
	r := randomFor(t.server.bench.seed, t.service, d.value)
	mix := t.source.drawMix(r, d.mixDeviation)
	if t.isSlower && d.deployMinute != neverDeployed {
		t.added[d.value] = t.source.added(mix)
	}
	for minute := 0; minute < t.minutes; minute += int(deploymentPeriod / time.Minute) {
		version, build := "1", t.source.usual
		if minute >= d.deployMinute {
			version = "2"
			if t.isSlower {
				build = t.source.slower
			}
		}
		var uploads []upload
		for pod := range d.pods {
			labels := newSeries("__name__", "process_cpu", "service_name", t.service, d.label, d.value, "version", version,
				"pod", fmt.Sprintf("%s-%s-%d", d.value, version, pod))
			p := t.source.draw(r, build, mix, d.cores, deploymentPeriod)
			uploads = append(uploads, upload{series: labels, pprof: encode(p, variation{}), at: t.end.Add(time.Duration(minute-t.minutes) * time.Minute)})
		}
		t.server.push(time.Time{}, uploads...)
	}
}

type deploymentFinding struct {
	Function, Caller string
	Deployment       struct{ Name string }
	Measured         struct{ Change float64 }
}

// judge wants no finding for equal code. For a slower version, it wants the cause in the first deployment, and the size of each
// finding near the truth of its own.
func (t deploymentTrial) judge(report findingsReport) judgement {
	var findings []deploymentFinding
	check(json.Unmarshal(must(json.Marshal(report.listed())), &findings))
	if !t.isSlower {
		if len(findings) > 0 {
			return judgement{gradeFalseAlarm, findings[0].Function}
		}
		if !slices.ContainsFunc(report.Services, func(c subjectCheck) bool { return c.Status == "examined" }) {
			return judgement{grade: gradeNotJudged}
		}
		return judgement{grade: gradeRight}
	}
	result := judgement{grade: gradeRight}
	if !slices.ContainsFunc(findings, t.isCauseInFirstDeployment) {
		result.grade = gradeMiss
	}
	var sizes []string
	for _, f := range findings {
		added := t.added[f.Deployment.Name]
		sizes = append(sizes, fmt.Sprintf("%s %+.1f %% of %+.1f %%", f.Deployment.Name, 100*f.Measured.Change, 100*added))
		if f.Measured.Change < 0 {
			result.grade = gradeWrongDirection
		} else if result.grade == gradeRight && math.Abs(f.Measured.Change-added) > maxDeploymentSizeError*added {
			result.grade = gradeMiss
		}
	}
	slices.Sort(sizes)
	result.answer = strings.Join(slices.Compact(sizes), ", ")
	return result
}

func (t deploymentTrial) isCauseInFirstDeployment(f deploymentFinding) bool {
	cause := t.source.cause
	return f.Deployment.Name == t.deployments[0].value && (cause.MatchString(f.Function) || cause.MatchString(f.Caller))
}
