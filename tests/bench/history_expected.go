package main

import (
	"cmp"
	"maps"
	"slices"
	"time"
)

// A selection says which pods a query matches. Nil is all.
type selection func(service, slot uint64) bool

// A tally is what the selected pods have pushed in a range.
type tally struct {
	cpu        map[uint64]int64 // by service
	inFunction int64
	pods       map[pod]bool
}

// tally goes through the copies of the pushed profiles, because a record for each would not fit into memory.
func (h *history) tally(selected selection, startMS, endMS int64) tally {
	t := tally{cpu: map[uint64]int64{}, pods: map[pod]bool{}}
	for _, m := range h.services() {
		for slot := range m.role.pods() {
			if selected == nil || selected(m.number, slot) {
				h.addSlot(&t, m, slot, startMS, endMS)
			}
		}
	}
	return t
}

func (h *history) addSlot(t *tally, m copiedService, slot uint64, startMS, endMS int64) {
	o := m.original
	byHour := map[int][]pushedCPU{}
	for _, p := range o.Pushed {
		if p.Service == m.source && p.Slot == slot {
			hour := int(time.UnixMilli(p.TimeMS).Sub(o.Start) / time.Hour)
			byHour[hour] = append(byHour[hour], p)
		}
	}
	for back := range h.storedDays() {
		for hour := range 24 {
			original := o.originalOf(hour)
			shiftMS := (time.Duration(hour-original-24*back) * time.Hour).Milliseconds()
			var cpu int64
			for _, p := range byHour[original] {
				if at := p.TimeMS + shiftMS; at >= startMS && at <= endMS {
					cpu += p.CPU
					t.inFunction += p.InFunction
				}
			}
			if cpu > 0 {
				t.cpu[m.number] += cpu
				t.pods[pod{m.number, slot, deployAt(hour) - uint64(back)}] = true
			}
		}
	}
}

// total adds the CPU time of the largest services, or with a limit of 0 of all.
func (t tally) total(limit int) (sum int64) {
	sums := slices.Sorted(maps.Values(t.cpu))
	for _, cpu := range sums[max(len(sums)-cmp.Or(limit, len(sums)), 0):] {
		sum += cpu
	}
	return sum
}

// expected returns the figure of the right answer.
func (h *history) expected(q query, selected selection) int64 {
	startMS, endMS := q.boundsMS()
	if q.method == timeSeries && endMS%q.step.Milliseconds() != 0 {
		startMS = q.start.UnixMilli() // only on the grid does the first point have the step before the range
	}
	t := h.tally(selected, startMS, endMS)
	switch {
	case q.method == podValues:
		return int64(len(t.pods))
	case q.method == listSeries:
		var types int
		for _, k := range streamKinds {
			types += k.types
		}
		return int64(len(t.cpu) * types)
	}
	return t.total(int(q.limit))
}

// costCheck knows the mean CPU of the selected pods in a range, and its part in the watched function.
func (h *history) costCheck(selected selection) costCheck {
	return costCheck{function: h.Function, tolerance: amountTolerance, knowsEarlier: true,
		cores: func(start, end time.Time) (all, inFunction float64) {
			t := h.tally(selected, start.UnixMilli(), end.UnixMilli())
			length := float64(end.Sub(start))
			return float64(t.total(0)) / length, float64(t.inFunction) / length
		}}
}
