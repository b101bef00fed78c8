package main

import (
	"fmt"
	"math"
	"slices"
	"time"
)

// amountTolerance allows for rounding, and for the ends of a range, where a summary counts a profile whole.
const amountTolerance = 0.001

// A costCheck compares costs, timelines and weighted graphs with what was pushed.
type costCheck struct {
	// cores returns the mean CPU in a range, and its part in the function.
	cores     func(start, end time.Time) (all, inFunction float64)
	function  string
	tolerance float64
	// knowsEarlier says that the range of a comparison is full of profiles.
	knowsEarlier bool
}

// verify returns a remark on a reply. Of a reply without CPU time, it requires only that it is complete.
func (c costCheck) verify(r reply) (remark string, err error) {
	if err := r.incomplete(); err != nil {
		return "", err
	}
	switch q := r.query; {
	case q.method == costs:
		return c.verifyCosts(r)
	case q.profileType == "" && (q.method == quantities || q.weighted):
		return "", c.verifyAmount(r)
	case q.method == advice:
		var report struct{ Services, Judged, Matched int }
		err = r.unmarshal(&report)
		return fmt.Sprintf("%d of %d services judged, %d items", report.Judged, report.Services, report.Matched), err
	case q.method == labelNames:
		var list struct{ Names []string }
		if err = r.unmarshal(&list); err == nil && !slices.Contains(list.Names, "zone") {
			err = fmt.Errorf("the labels %v lack zone", list.Names)
		}
	}
	return "", err
}

func (c costCheck) verifyAmount(r reply) error {
	// A timeline has the first field, and a weighted merge the second.
	var a struct {
		Total, Quantity struct{ Summary struct{ Amount float64 } }
	}
	if err := r.unmarshal(&a); err != nil {
		return err
	}
	q := r.query
	want, inFunction := c.cores(q.start, q.end)
	if q.function != "" {
		want = inFunction
	}
	got := (a.Total.Summary.Amount + a.Quantity.Summary.Amount) / float64(q.end.Sub(q.start))
	if math.Abs(got-want) > want*c.tolerance {
		return fmt.Errorf("the total has %g cores, want %g", got, want)
	}
	return nil
}

func (c costCheck) verifyCosts(r reply) (remark string, err error) {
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
