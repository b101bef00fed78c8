package main

import (
	"encoding/json"
	"flag"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"syscall"
	"time"
)

// A serviceShape is the size of a service whose page is measured.
type serviceShape struct {
	Pods      int
	SpanNames int // 0 for samples without the label
	Stacks    int // of a profile
	Days      int
	// LacksSummaries leaves all work to the blocks.
	LacksSummaries bool
}

var serviceShapes = map[string]serviceShape{
	"pods":   {Pods: 300, Stacks: 1, Days: 8},
	"spans":  {Pods: 100, SpanNames: 20, Stacks: 20, Days: 8},
	"stacks": {Pods: 300, Stacks: 200, Days: 2},
	"series": {Pods: 100, SpanNames: 80, Stacks: 80, Days: 2, LacksSummaries: true},
}

func declareServicePage(flags *flag.FlagSet) func(*bench) {
	names := listFlag(flags, "shapes", "shape", "the `services`", slices.Sorted(maps.Keys(serviceShapes)), steps{"pods", "spans"})
	pods := countFlag(flags, "pods", 0, "pods, instead of those of the shape")
	only := flags.String("only", "", "ask only the rows whose name matches this `pattern`")
	return func(b *bench) {
		if b.url != "" || b.s3 {
			abortf("this scenario restarts the server and copies its bucket, so it takes neither -url nor -s3")
		}
		selected := must(regexp.Compile(*only))
		if b.dir != "" {
			check(os.MkdirAll(b.dir, 0o755))
			b.root = must(filepath.Abs(b.dir))
		}
		for _, name := range *names {
			shape, found := serviceShapes[name]
			if !found {
				continue
			}
			if *pods > 0 {
				shape.Pods = *pods
			}
			name = fmt.Sprint(name, "-", shape.Pods)
			b.say("# %s: %+v; %s", name, shape, b.binary)
			openServiceDays(b, name, shape).askAll(historyServer(b, name), selected)
		}
	}
}

// openServiceDays generates the data, unless an earlier run has left it in the folder.
func openServiceDays(b *bench, name string, shape serviceShape) *serviceDays {
	d := &serviceDays{serviceShape: shape, Seed: b.seed, End: b.dataEnd()}
	file := filepath.Join(b.rootFolder(), name+".json")
	if saved, err := os.ReadFile(file); err == nil {
		check(json.Unmarshal(saved, d))
		return d
	}
	d.store(b, name)
	check(os.WriteFile(file, must(json.Marshal(d)), 0o644))
	return d
}

func (d *serviceDays) askAll(s *server, only *regexp.Regexp) {
	table := newColdTable(s, only, 1)
	for _, row := range slices.Concat(d.pageRows(), d.timelineRows()) {
		row.ofOneService = true
		row.verify = costCheck{cores: d.cores, tolerance: amountTolerance}.verify
		table.ask(row)
	}
	s.stop(syscall.SIGTERM)
}

func (d *serviceDays) pageRows() (rows []coldRow) {
	names := []string{"service page, 1 h", "service page, full day", "service page, 24 h"}
	if d.Days > 7 {
		names = append(names, "service page, 7 d")
	}
	v := visit{now: recordedTimeOn(d.newestDay()), service: largeServiceName}
	for _, name := range names {
		rows = append(rows, coldRow{name: name, queries: v.page(name)})
	}
	return rows
}

func (d *serviceDays) timelineRows() (rows []coldRow) {
	labels := []string{"service_name", "pod"}
	if d.SpanNames > 0 {
		labels = append(labels, "span_name")
	}
	for _, label := range labels {
		q := query{method: quantities, service: largeServiceName, start: d.newestDay(), end: d.End,
			step: 10 * time.Minute, groupBy: label, limit: 10, asJSON: true}
		rows = append(rows, coldRow{name: "timeline of a day by " + label, queries: []query{q}})
	}
	return rows
}
