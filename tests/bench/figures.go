package main

import (
	"fmt"
	"math"
	"slices"
	"strings"
)

// figure formats a number with at least three digits, and an unknown one as a dash.
func figure(v float64) string {
	switch {
	case math.IsNaN(v) || math.IsInf(v, 0):
		return "-"
	case v >= 100 || v == math.Trunc(v):
		return fmt.Sprintf("%.0f", v)
	case v >= 10:
		return fmt.Sprintf("%.1f", v)
	case v >= 1:
		return fmt.Sprintf("%.2f", v)
	}
	return fmt.Sprintf("%.3f", v)
}

// quantile uses the nearest rank. It is NaN if there are no values.
func quantile(values []float64, q float64) float64 {
	if len(values) == 0 {
		return math.NaN()
	}
	return slices.Sorted(slices.Values(values))[max(int(math.Ceil(q*float64(len(values))))-1, 0)]
}

// latencies are in milliseconds.
type latencies []float64

func (l latencies) String() string {
	return fmt.Sprintf("p50 %s, p95 %s, max %s ms of %d", figure(quantile(l, 0.5)), figure(quantile(l, 0.95)), figure(quantile(l, 1)), len(l))
}

// A comparison has the figures of one or two servers, from one or more runs.
type comparison struct {
	rows   []string
	values map[string][2][]float64
}

func (c *comparison) add(side int, row string, value float64) {
	if c.values == nil {
		c.values = map[string][2][]float64{}
	}
	sides, known := c.values[row]
	if !known {
		c.rows = append(c.rows, row)
	}
	sides[side] = append(sides[side], value)
	c.values[row] = sides
}

// markdown has the median of the runs. For two servers, it has the ratio of the first to the second.
func (c *comparison) markdown(servers ...string) string {
	header := append([]string{"figure"}, servers...)
	if len(servers) == 2 {
		header = append(header, "ratio")
	}
	lines := []string{tableHead(header...)}
	for _, row := range c.rows {
		first, second := quantile(c.values[row][0], 0.5), quantile(c.values[row][1], 0.5)
		cells := []string{row, figure(first), figure(second), figure(first / second)}
		lines = append(lines, tableRow(cells[:len(header)]...))
	}
	return strings.Join(lines, "\n")
}

func tableHead(cells ...string) string {
	return tableRow(cells...) + "\n" + strings.Repeat("|---", len(cells)) + "|"
}

func tableRow(cells ...string) string { return "| " + strings.Join(cells, " | ") + " |" }
