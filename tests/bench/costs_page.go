package main

import (
	"fmt"
	"math"
	"slices"
	"time"
)

// costsPage returns the two queries that the page Costs sends together.
func costsPage(start, end time.Time) []query {
	return []query{
		{method: costs, groupBy: "function", limit: 300, round: true, earlier: comparedDays * day, start: start, end: end},
		{method: labelNames, start: start, end: end, asJSON: true},
	}
}

// A costCheck compares costs with what was pushed.
type costCheck struct {
	// cores returns the mean CPU in a range, and its part in the function.
	cores     func(start, end time.Time) (all, inFunction float64)
	function  string
	tolerance float64
	// knowsEarlier says that the range of a comparison is full of profiles.
	knowsEarlier bool
}

// verify takes a reply to one of the queries of costsPage, or to another one for costs. It returns a remark on it.
func (c costCheck) verify(r reply) (remark string, err error) {
	if r.query.method == labelNames {
		var list struct{ Names []string }
		if err = r.unmarshal(&list); err == nil && !slices.Contains(list.Names, "zone") {
			err = fmt.Errorf("the labels %v lack zone", list.Names)
		}
		return "", err
	}
	var report costReport
	if err := r.unmarshal(&report); err != nil {
		return "", err
	}
	q := r.query
	remark = fmt.Sprint(report.Matched, " rows")
	if len(report.RoundedMS) == 2 {
		end := time.UnixMilli(report.RoundedMS[1])
		remark += fmt.Sprintf(", rounded by %v", end.Sub(q.end).Round(time.Second))
		q.start = time.UnixMilli(report.RoundedMS[0])
		q.end = end
	}
	compare := func(what string, got, want float64) {
		if err == nil && !(math.Abs(got-want) <= want*c.tolerance) {
			err = fmt.Errorf("%s has %g cores, want %g", what, got, want)
		}
	}
	var ofRows, ofFunction float64
	for _, row := range report.Rows {
		ofRows += row.Self
		if row.Name == c.function {
			ofFunction += row.Total
		}
	}
	all, inFunction := c.cores(q.start, q.end)
	compare("the total", report.Total, all)
	if len(report.Rows) == report.Matched {
		compare("the sum of the rows", ofRows, all)
	}
	if q.groupBy == "function" {
		compare(c.function, ofFunction, inFunction)
	}
	if q.earlier > 0 && c.knowsEarlier {
		earlier, _ := c.cores(q.start.Add(-q.earlier), q.end.Add(-q.earlier))
		compare("the earlier total", report.EarlierTotal, earlier)
	}
	return remark, err
}
