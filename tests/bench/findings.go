package main

import (
	"encoding/json"
	"fmt"
	"net/url"
	"slices"
)

// A findingsReport is an answer of /api/v1/regressions. Only its Regressions alert by default.
type findingsReport struct {
	Regressions, LockRegressions, Notices  []verdictRow
	Services, LockServices, NoticeServices []subjectCheck
	Partial                                bool
}

// A subjectCheck says whether a profile type of a service was examined.
type subjectCheck struct{ Service, ProfileType, Status, Reason string }

func (r findingsReport) listed() []verdictRow {
	return slices.Concat(r.Regressions, r.LockRegressions, r.Notices)
}

// unlessAlerting marks a judgement about findings that are only listed. These are no false alarm.
func (r findingsReport) unlessAlerting(j judgement) judgement {
	switch {
	case len(r.Regressions) > 0 || len(r.listed()) == 0:
		return j
	case j.grade == gradeFalseAlarm:
		return judgement{gradeListed, j.answer}
	default:
		return judgement{j.grade, j.answer + " (no alert)"}
	}
}

func (r findingsReport) subjects() []subjectCheck {
	return slices.Concat(r.Services, r.LockServices, r.NoticeServices)
}

func (s *server) findingsOf(q query) (report findingsReport) {
	values := url.Values{"query": {q.selector()}, "from": {fmt.Sprint(q.start.UnixMilli())}, "until": {fmt.Sprint(q.end.UnixMilli())}}
	check(json.Unmarshal(must(s.client.get(s.urlOf("query-frontend")+"/api/v1/regressions?"+values.Encode())), &report))
	return report
}
