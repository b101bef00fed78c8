package main

import (
	"fmt"
	"math"
	"math/rand/v2"
	"time"
)

const (
	// A pod has from one to two units of traffic, as in the recordings. Above scaleAbove, an autoscaler adds one.
	scaleAbove = 1.5
	jobStart   = 2 * time.Hour
)

// A nightlyJob runs in the first pod of a service.
type nightlyJob struct {
	name   string
	length time.Duration
}

var (
	// exportJob adds the recording of a job to each minute.
	exportJob = nightlyJob{"export", 50 * time.Minute}
	// mailJob keeps a pool busy that is nearly idle at other times.
	mailJob = nightlyJob{"mails", 90 * time.Minute}
)

// A weekService has no fault.
type weekService struct {
	runtime string
	pods    int // 0 is autoscaling, from one to three
	job     nightlyJob
	deploys bool // the same code, on each working day
}

var weekServices = []weekService{
	{runtime: "go", job: mailJob, deploys: true},
	{runtime: "node", deploys: true},
	{runtime: "python", job: exportJob},
	{runtime: "go", pods: 2, job: exportJob},
	{runtime: "go"},
	{runtime: "go", pods: 1, job: mailJob},
	{runtime: "node", pods: 2},
	{runtime: "python", pods: 1, deploys: true},
	{runtime: "go", job: exportJob, deploys: true},
	{runtime: "go", pods: 1, deploys: true},
}

// weekMinutes are the recorded minutes of a runtime, by what the process was doing.
type weekMinutes struct {
	*minuteStock
	starts               [][]minute
	quiet, busy, mailing []minute
	export               minute
}

func newWeekMinutes(r *stagedRecordings, runtime string) *weekMinutes {
	m := &weekMinutes{minuteStock: newMinuteStock(r, runtime)}
	pods := []string{"base-1", "base-2"}
	withBusyPhase := pods
	if runtime == "go" {
		pods = []string{"tenants-1", "tenants-2"}
		withBusyPhase = pods[:1]
		m.mailing = m.between(warmMinute, 2*phaseMinutes-1, "backlog")
	}
	for _, pod := range pods {
		m.starts = append(m.starts, m.between(0, phaseMinutes, pod))
	}
	m.busy = m.between(phaseMinutes, 2*phaseMinutes, withBusyPhase...)
	m.quiet = m.between(2*phaseMinutes, 3*phaseMinutes, pods...)
	m.export = m.between(0, 1, "job-1")[0]
	return m
}

// A weekPod lives until a restart, a deploy, or the end of its traffic.
type weekPod struct {
	name, version string
	start, end    time.Time
	warmUp        []minute
}

// A weekRun draws the history of one service, in the order of time.
type weekRun struct {
	weekService
	name    string
	minutes *weekMinutes
	random  *rand.Rand
	peak    time.Duration // the time of day with most traffic
	running []weekPod
	started int
}

// traffic is between 0 and 1. A weekend has less.
func (w *weekRun) traffic(at time.Time) float64 {
	sincePeak := at.Sub(at.Truncate(day)) - w.peak
	level := (1 + math.Cos(2*math.Pi*sincePeak.Hours()/24)) / 2
	if isWeekend(at) {
		level *= 0.6
	}
	return min(1, level*logNormal(w.random, 0.05))
}

func isWeekend(at time.Time) bool {
	return at.UTC().Weekday() == time.Saturday || at.UTC().Weekday() == time.Sunday
}

// version counts the days up to the last deploy, which is three hours before the peak of a working day.
func (w *weekRun) version(at time.Time) string {
	if !w.deploys {
		return versionName(0)
	}
	at = at.Add(3*time.Hour - w.peak)
	for isWeekend(at) {
		at = at.Add(-day)
	}
	return versionName(uint64(at.Unix() / int64(day.Seconds())))
}

// next returns what the pods send for a period.
func (w *weekRun) next(at time.Time, duration time.Duration) (periods []drawnPeriod) {
	pods := w.pods
	busyShare := w.traffic(at)
	if pods == 0 {
		units := 1 + 3.5*busyShare
		pods = int(math.Ceil(units / scaleAbove))
		busyShare = units/float64(pods) - 1
	}
	w.running = append(w.running, make([]weekPod, pods)...)[:pods]
	for slot := range w.running {
		pod := &w.running[slot]
		if !at.Before(pod.end) || pod.version != w.version(at) {
			*pod = w.startPod(at)
		}
		period := drawnPeriod{service: w.name, pod: pod.name, version: pod.version, start: at.Add(offset(0, uint64(slot))), duration: duration}
		for now := at; now.Before(at.Add(duration)); now = now.Add(time.Minute) {
			inJob := now.Sub(now.Truncate(day)) - jobStart
			hasJob := slot == 0 && inJob >= 0 && inJob < w.job.length
			if hasJob && w.job == exportJob {
				period.minutes = append(period.minutes, w.minutes.export)
			}
			choices := w.minutes.quiet
			switch age := int(now.Sub(pod.start) / time.Minute); {
			case hasJob && w.job == mailJob:
				choices = w.minutes.mailing
			case age < len(pod.warmUp):
				choices = pod.warmUp[age : age+1]
			case w.random.Float64() < busyShare:
				choices = w.minutes.busy
			}
			period.minutes = append(period.minutes, anyOf(choices, w.random))
		}
		periods = append(periods, period)
	}
	return periods
}

func (w *weekRun) startPod(at time.Time) weekPod {
	w.started++
	life := 6*time.Hour + time.Duration(w.random.Int64N(int64(2*day)))
	return weekPod{name: fmt.Sprint(w.name, "-", w.started), version: w.version(at), start: at, end: at.Add(life),
		warmUp: w.minutes.starts[w.random.IntN(len(w.minutes.starts))]}
}
