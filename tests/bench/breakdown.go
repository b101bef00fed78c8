package main

import (
	"fmt"
	"maps"
	"slices"
)

// A breakdown has a value for each value of a label.
type breakdown map[string]float64

func (b breakdown) total() (sum float64) {
	for _, value := range b {
		sum += value
	}
	return sum
}

// differenceFrom describes the rows that differ from the wanted ones. It is nil if there are none.
func (b breakdown) differenceFrom(want breakdown) error {
	all := maps.Clone(want)
	maps.Copy(all, b)
	wrong := slices.DeleteFunc(slices.Sorted(maps.Keys(all)), func(name string) bool {
		return b[name] == want[name]
	})
	if len(wrong) == 0 {
		return nil
	}
	return fmt.Errorf("%d of %d rows differ, such as %q with %.0f instead of %.0f; the total is %.0f instead of %.0f",
		len(wrong), len(all), wrong[0], b[wrong[0]], want[wrong[0]], b.total(), want.total())
}

// pointsByGroup adds up the time series of a reply in JSON, which is grouped by one label.
func (r reply) pointsByGroup() (breakdown, error) {
	if err := r.incomplete(); err != nil {
		return nil, err
	}
	var a struct {
		Series []struct {
			Labels []struct{ Value string }
			Points []struct{ Value float64 }
		}
	}
	err := r.unmarshal(&a)
	sums := breakdown{}
	for _, series := range a.Series {
		name := ""
		if len(series.Labels) > 0 {
			name = series.Labels[0].Value
		}
		for _, point := range series.Points {
			sums[name] += point.Value
		}
	}
	return sums, err
}

// verifyBreakdown fails the run unless a reply is complete and has exactly the wanted rows.
func (s *server) verifyBreakdown(r reply, want breakdown) bool {
	got, err := r.pointsByGroup()
	if err == nil {
		err = got.differenceFrom(want)
	}
	if err != nil {
		s.bench.fail("WRONG %s: %v", r.query.name, err)
	}
	return err == nil
}
