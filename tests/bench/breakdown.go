package main

import (
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"slices"
)

// A breakdown has a value for each function, or for each value of a label. A total alone has the empty name.
type breakdown map[string]float64

func (b breakdown) total() (sum float64) {
	for _, value := range b {
		sum += value
	}
	return sum
}

// differenceFrom describes the rows that deviate by more than a share of the wanted value. It is nil if there are none.
func (b breakdown) differenceFrom(want breakdown, tolerance float64) error {
	all := maps.Clone(want)
	maps.Copy(all, b)
	wrong := slices.DeleteFunc(slices.Sorted(maps.Keys(all)), func(name string) bool {
		return math.Abs(b[name]-want[name]) <= tolerance*want[name]
	})
	if len(wrong) == 0 {
		return nil
	}
	return fmt.Errorf("%d of %d rows differ, such as %q with %.0f instead of %.0f; the total is %.0f instead of %.0f",
		len(wrong), len(all), wrong[0], b[wrong[0]], want[wrong[0]], b.total(), want.total())
}

// breakdowns decodes a reply in JSON. Sums have the profiles that start in the range, and amounts have the work
// within it. Each is nil if the method does not return it.
func (r reply) breakdowns() (sums, amounts breakdown, err error) {
	if err := r.incomplete(); err != nil {
		return nil, nil, err
	}
	switch {
	case r.query.method == costs:
		amounts, err = r.costsByRow()
	case r.query.method == quantities:
		sums, amounts, err = r.quantitiesByGroup()
	case r.query.method == timeSeries:
		sums, err = r.pointsByGroup()
	case r.query.weighted:
		amounts, err = r.weightedTotal()
	default:
		sums, err = r.selfByFunction()
	}
	return sums, amounts, err
}

func (r reply) costsByRow() (breakdown, error) {
	var report costReport
	err := r.unmarshal(&report)
	amounts := breakdown{}
	for _, row := range report.Rows {
		amounts[row.Name] += row.Self * 1e9 * report.Seconds // from cores
	}
	return amounts, err
}

// groupLabels are those of a series of an answer that is grouped by at most one label.
type groupLabels []struct{ Value string }

func (l groupLabels) name() string {
	if len(l) == 0 {
		return ""
	}
	return l[0].Value
}

func (r reply) quantitiesByGroup() (sums, amounts breakdown, err error) {
	type group struct {
		Labels  groupLabels
		Summary struct{ Sum, Amount float64 }
	}
	var a struct {
		Total  group
		Groups []group
	}
	if err = r.unmarshal(&a); r.query.groupBy == "" {
		a.Groups = []group{a.Total}
	}
	sums = breakdown{}
	amounts = breakdown{}
	for _, g := range a.Groups {
		sums[g.Labels.name()] += g.Summary.Sum
		amounts[g.Labels.name()] += g.Summary.Amount
	}
	return sums, amounts, err
}

func (r reply) pointsByGroup() (breakdown, error) {
	var a struct {
		Series []struct {
			Labels groupLabels
			Points []struct{ Value float64 }
		}
	}
	err := r.unmarshal(&a)
	sums := breakdown{}
	for _, series := range a.Series {
		for _, point := range series.Points {
			sums[series.Labels.name()] += point.Value
		}
	}
	return sums, err
}

// weightedTotal leaves out the functions, because the server promises only the total to be exact.
func (r reply) weightedTotal() (breakdown, error) {
	var a struct {
		Flamegraph struct {
			Total float64 `json:",string"`
		}
		Quantity struct {
			Scale   float64
			Summary struct{ CoveredSeconds float64 }
		}
	}
	err := r.unmarshal(&a)
	return breakdown{"": a.Flamegraph.Total * a.Quantity.Scale * a.Quantity.Summary.CoveredSeconds}, err
}

func (r reply) selfByFunction() (breakdown, error) {
	var a struct {
		Flamegraph struct {
			Names  []string
			Levels []struct{ Values []json.Number }
		}
	}
	if err := r.unmarshal(&a); err != nil {
		return nil, err
	}
	sums := breakdown{}
	for _, level := range a.Flamegraph.Levels {
		// A node is its offset, its total, its own value and the index of its name.
		for node := level.Values; len(node) >= 4; node = node[4:] {
			self, selfErr := node[2].Float64()
			name, nameErr := node[3].Int64()
			if selfErr != nil || nameErr != nil || name < 0 || name >= int64(len(a.Flamegraph.Names)) {
				return nil, fmt.Errorf("the flame graph has the node %v", node[:4])
			}
			sums[a.Flamegraph.Names[name]] += self
		}
	}
	return sums, nil
}

// amountTolerance allows for rounding, and for the ends of a range, where a summary counts a profile whole.
const amountTolerance = 0.001

// verifyBreakdown fails the run unless a reply is complete and has the wanted rows. Amounts may be nil, and are then
// not checked.
func (s *server) verifyBreakdown(r reply, sums, amounts breakdown) bool {
	gotSums, gotAmounts, err := r.breakdowns()
	if err == nil && gotSums != nil {
		err = gotSums.differenceFrom(sums, 0)
	}
	if err == nil && gotAmounts != nil && amounts != nil {
		err = gotAmounts.differenceFrom(amounts, amountTolerance)
	}
	if err != nil {
		s.bench.fail("WRONG %s: %v", r.query.name, err)
	}
	return err == nil
}
