package main

import (
	"fmt"
	"strings"
)

// minRightIncidents is the part of the incidents that must be right in all checks.
const minRightIncidents = 0.9

type grade string

const (
	gradeRight          grade = "ok"
	gradeMiss           grade = "MISS"
	gradeFalseAlarm     grade = "ALARM"
	gradeWrongDirection grade = "DIRECTION"
	// gradeNotJudged is only for a harmless event. For an incident, it is a miss.
	gradeNotJudged grade = "not judged"
	// gradeListed is for a harmless event whose findings do not alert.
	gradeListed grade = "listed"
)

type judgement struct {
	grade  grade
	answer string
}

type trialResult struct {
	isIncident bool
	byCheck    map[string]judgement
}

func (r trialResult) cells() (cells []string) {
	for _, j := range judges {
		got := r.byCheck[j.name]
		cells = append(cells, strings.TrimSpace(string(got.grade)+" "+got.answer))
	}
	return cells
}

func (r trialResult) count(wanted grade) (count int) {
	for _, got := range r.byCheck {
		if got.grade == wanted {
			count++
		}
	}
	return count
}

type fraction struct{ part, whole int }

func (f *fraction) add(counts bool) {
	f.whole++
	if counts {
		f.part++
	}
}

func (f fraction) String() string { return fmt.Sprintf("%d of %d", f.part, f.whole) }

type score struct{ right, listed, alarms, wrongDirections fraction }

func (s *score) add(r trialResult) {
	if r.isIncident {
		s.right.add(r.count(gradeRight) == len(r.byCheck))
	} else {
		s.listed.add(r.count(gradeListed) > 0)
		s.alarms.add(r.count(gradeFalseAlarm) > 0)
	}
	s.wrongDirections.add(r.count(gradeWrongDirection) > 0)
}

func (s score) row(name string) string {
	return tableRow(name, s.right.String(), s.listed.String(), s.alarms.String(), s.wrongDirections.String())
}

func reportScore(b *bench, results []trialResult) {
	b.say("\n%s", tableHead("score", "incidents that are right", "harmless events with a notice", "harmless events with an alarm", "wrong directions"))
	for _, j := range judges {
		var ofCheck score
		for _, r := range results {
			if got, applies := r.byCheck[j.name]; applies {
				ofCheck.add(trialResult{isIncident: r.isIncident, byCheck: map[string]judgement{j.name: got}})
			}
		}
		b.say("%s", ofCheck.row(j.name))
	}
	var all score
	for _, r := range results {
		all.add(r)
	}
	b.say("%s", all.row("all checks"))
	if float64(all.right.part) < minRightIncidents*float64(all.right.whole) || all.alarms.part > 0 || all.wrongDirections.part > 0 {
		b.fail("WRONG want %.0f %% of the incidents right, no alarm and no wrong direction", 100*minRightIncidents)
	}
}
