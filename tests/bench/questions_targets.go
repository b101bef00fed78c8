package main

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// ratioTargets limit what a question may cost, relative to another. README.md has their reasons.
var ratioTargets = []struct {
	of             string // bytes or CPU
	question, base string
	limit          float64
}{
	{"bytes", "Grafana: 20 minutes of yesterday", "Grafana: 20 minutes of this hour", 2},
	{"bytes", "UI: 20 minutes of yesterday", "Grafana: 20 minutes of yesterday", 2},
	{"bytes", "UI: last hour", "Grafana: last hour", 2},
	{"bytes", "UI: all of yesterday", "Grafana: all of yesterday", 3},
	{"CPU", "UI: all of yesterday", "Grafana: all of yesterday", 6},
	{"bytes", "UI: one endpoint, yesterday", "Grafana: one endpoint, yesterday", 2},
}

// roundTargets limit the round trips of each question of a client.
var roundTargets = []struct {
	client string
	limit  float64
}{{"UI", 12}, {"Grafana", 8}}

// checkTargets prints the figures that do not depend on the speed of the machine, as far as their questions were asked.
func checkTargets(b *bench, results map[string]expense) {
	b.say("")
	for _, t := range ratioTargets {
		question, hasQuestion := results[t.question]
		base, hasBase := results[t.base]
		if !hasQuestion || !hasBase {
			continue
		}
		ratio := float64(question.bytes) / float64(base.bytes)
		if t.of == "CPU" {
			ratio = question.cpuMS / base.cpuMS
		}
		b.checkTarget(fmt.Sprintf("%s of %q to %q", t.of, t.question, t.base), ratio, t.limit)
	}
	for _, t := range roundTargets {
		names := slices.DeleteFunc(slices.Sorted(maps.Keys(results)), func(name string) bool { return !strings.HasPrefix(name, t.client) })
		if len(names) > 0 {
			worst := slices.MaxFunc(names, func(a, b string) int { return results[a].rounds - results[b].rounds })
			b.checkTarget(fmt.Sprintf("the most round trips, of %q", worst), float64(results[worst].rounds), t.limit)
		}
	}
}
