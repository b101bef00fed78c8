package main

import (
	"errors"
	"fmt"
	"slices"
	"time"
)

// verify checks that a reply is complete. It compares the CPU time of the large service, or of one of its pods, with
// what was pushed.
func (f *askedFleet) verify(r reply) error {
	if err := r.incomplete(); err != nil {
		return err
	}
	q := r.query
	if q.method == spanSearch {
		var found struct{ Matched int }
		if err := r.unmarshal(&found); err != nil || found.Matched > 0 {
			return err
		}
		return errors.New("the id is not found")
	}
	if q.ofOneSpan {
		return f.verifyTotal(r)
	}
	if q.service != realServiceName(largeNumber) || q.function != "" || q.matchers != "" && q.matchers != onePodMatcher() {
		return nil
	}
	if q.recorded != nil {
		cores := func(start, end time.Time) (all, inFunction float64) { return f.cores(q.matchers, start, end), 0 }
		_, err := costCheck{cores: cores, tolerance: amountTolerance}.verify(r)
		return err
	}
	if q.method != flameGraph && q.method != spanProfile {
		return nil
	}
	return f.verifyTotal(r)
}

func (f *askedFleet) verifyTotal(r reply) error {
	got, err := r.decode()
	if want := f.total(r.query); err == nil && got.figure != want {
		return fmt.Errorf("the total is %d, want %d", got.figure, want)
	}
	return err
}

// onePod is the pod of the large service for which questions ask.
var onePod = pod{service: largeNumber, deploy: newRelease}

func onePodMatcher() string { return fmt.Sprintf("pod=%q", askedPodName(onePod)) }

// storedAround returns the recordings of the large service, or of onePod, that can overlap a range. The copies of
// yesterday differ from these by less than a millisecond.
func (f *askedFleet) storedAround(matchers string, start, end time.Time) []recording {
	first := f.today().Add(-askedDays * day)
	all := f.recordings(largeNumber, start.Truncate(usualInterval).Add(-usualInterval), end)
	return slices.DeleteFunc(all, func(r recording) bool {
		return r.start.Before(first) || r.start.After(f.now()) || matchers != "" && r.pod != onePod
	})
}

// total returns the nanoseconds of a plain flame graph.
func (f *askedFleet) total(q query) (nanos int64) {
	if q.method == spanProfile || q.ofOneSpan {
		return eventsOfSpan * cpuPeriod
	}
	startMS, endMS := q.boundsMS()
	for _, r := range f.storedAround(q.matchers, q.start, q.end) {
		if ms := r.start.UnixMilli(); ms >= startMS && ms <= endMS {
			nanos += int64(r.events) * cpuPeriod
		}
	}
	return nanos
}

// cores counts the part of each profile that is within the range.
func (f *askedFleet) cores(matchers string, start, end time.Time) (cores float64) {
	length := end.Sub(start)
	for _, r := range f.storedAround(matchers, start, end) {
		from := r.start.Sub(start)
		share := float64(max(min(from+r.duration, length)-max(from, 0), 0)) / float64(r.duration)
		cores += share * float64(r.events) * cpuPeriod / float64(length)
	}
	return cores
}
