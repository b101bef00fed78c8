package main

import (
	"slices"
	"testing"
	"time"
)

func TestTheMinutesOfARecordingHaveItsCPUTimeAndItsLastGauge(t *testing.T) {
	recordings := openStagedRecordings("../recordings/scorecard")
	for runtime, name := range map[string]string{"go": "process_cpu", "python": "process_cpu", "node": "wall"} {
		stock := newMinuteStock(recordings, runtime)
		minutes := stock.between(0, 3*phaseMinutes, "base-1")
		got := time.Duration(stock.sum(name, minutes, 3*stagedPhase).cpuNanos()).Milliseconds()
		if want := recordings.pods[runtime+"-base-1"].SentMs; got != want {
			t.Errorf("%s: got %d ms, want %d", runtime, got, want)
		}
		inUse := func(minutes []minute) (total int64) {
			for _, s := range stock.sum("memory", minutes, time.Minute).samples {
				total += s.values[len(s.values)-1]
			}
			return total
		}
		if got, want := inUse(minutes[:9]), inUse(minutes[8:9]); got != want || want == 0 {
			t.Errorf("%s: %d bytes in use, want %d", runtime, got, want)
		}
	}
}

func TestADayOfTheWeekHasAutoscalingAndTheMinutesOfItsJob(t *testing.T) {
	minutes := newWeekMinutes(openStagedRecordings("../recordings/scorecard"), "python")
	run := &weekRun{weekService: weekService{job: exportJob}, minutes: minutes, random: randomFor(1), peak: 12 * time.Hour}
	monday := time.Date(2026, time.June, 1, 0, 0, 0, 0, time.UTC)
	var pods []int
	added := 0
	for at := monday; at.Before(monday.Add(day)); at = at.Add(time.Hour) {
		periods := run.next(at, time.Hour)
		pods = append(pods, len(periods))
		for _, period := range periods {
			added += len(period.minutes) - 60
		}
	}
	if slices.Min(pods) != 1 || slices.Max(pods) != 3 || added != int(exportJob.length/time.Minute) {
		t.Errorf("pods %v, %d minutes of the job", pods, added)
	}
}
