package main

import (
	"fmt"
	"slices"
)

// The targets of the upkeep. README.md says what each compares.
const (
	maxFirstBlocks    = 3
	maxUpkeepGrowth   = 1.2
	maxIndexGrowth    = 1.5
	maxBusiestPercent = 35
	maxLateGrowth     = 1.5
)

type upkeepReport struct {
	fleets  []fleetResult
	flushes []flushResult
	targets []judgedFigure
}

type judgedFigure struct {
	name         string
	value, limit float64
}

func (r *upkeepReport) judge(value, limit float64, format string, args ...any) {
	r.targets = append(r.targets, judgedFigure{fmt.Sprintf(format, args...), value, limit})
}

// addFleets takes the sizes with one history, and compares each with the one before.
func (r *upkeepReport) addFleets(results []fleetResult, parts *steps) {
	r.fleets = append(r.fleets, results...)
	for i, larger := range results {
		if parts.has("compaction") {
			r.judge(float64(larger.firstBlocks())/float64(larger.flushes.newBlocks[0]), maxFirstBlocks,
				"blocks of the first compaction for each flushed one, %d services, %d days", larger.services, larger.days)
		}
		if i == 0 {
			continue
		}
		smaller := results[i-1]
		sizes := fmt.Sprintf("%d to %d services, %d days", larger.services, smaller.services, larger.days)
		if parts.has("upkeep") {
			of, to := larger.all(), smaller.all()
			each := float64(smaller.services) / float64(larger.services)
			r.judge(each*of.cpuMS/to.cpuMS, maxUpkeepGrowth, "CPU of all upkeep for each service, %s", sizes)
			r.judge(each*ratio(of.total().bytes(), to.total().bytes()), maxUpkeepGrowth, "bytes of all upkeep for each service, %s", sizes)
			r.judge(each*ratio(of.total().requests, to.total().requests), maxUpkeepGrowth, "requests of all upkeep for each service, %s", sizes)
		}
		if parts.has("late") {
			r.judge(ratio(larger.late.areas[inSummaries].writtenBytes, smaller.late.areas[inSummaries].writtenBytes), maxLateGrowth,
				"bytes of summaries written after one late profile, %s", sizes)
		}
	}
}

func ratio(of, to int64) float64 { return float64(of) / float64(to) }

// addCompactors also compares with a single one, because work that all repeat would look evenly shared.
func (r *upkeepReport) addCompactors(services int, cpuMS []float64, aloneMS float64) {
	sum := 0.0
	for _, ms := range cpuMS {
		sum += ms
	}
	r.judge(100*slices.Max(cpuMS)/sum, maxBusiestPercent, "the busiest of %d compactors, %% of their CPU, %d services", len(cpuMS), services)
	r.judge(100*slices.Max(cpuMS)/aloneMS, maxBusiestPercent, "the same, %% of the CPU of one compactor alone")
}

func (r *upkeepReport) addHistories(short, long flushResult) {
	r.flushes = append(r.flushes, short, long)
	r.judge(long.writtenBytes/short.writtenBytes, maxIndexGrowth, "bytes of index that a flush writes, with ten times the history")
	r.judge((long.readBytes+long.writtenBytes)/(short.readBytes+short.writtenBytes), maxIndexGrowth,
		"the same with the reads of the flush and the next query")
}

func (r *upkeepReport) addEntries(baseline, many flushResult) {
	r.flushes = append(r.flushes, baseline, many)
	compared := fmt.Sprintf("%s to %s", many.name, baseline.name)
	r.judge((many.writer.cpuMS+many.reader.cpuMS)/(baseline.writer.cpuMS+baseline.reader.cpuMS), 1, "CPU of a flush and the next query, %s", compared)
	r.judge(many.writer.peakMiB/baseline.writer.peakMiB, 1, "peak memory of the flush, %s", compared)
	r.judge(many.reader.peakMiB/baseline.reader.peakMiB, 1, "peak memory of the query, %s", compared)
}

func (r *upkeepReport) print(b *bench) {
	if len(r.fleets) > 0 {
		r.printFleets(b)
	}
	if len(r.flushes) > 0 {
		b.say("\n%s", tableHead("index", "flush: CPU ms", "peak MiB", "next query: CPU ms", "peak MiB", "kB of index written", "read"))
	}
	for _, f := range r.flushes {
		b.say("%s", tableRow(f.name, figure(f.writer.cpuMS), figure(f.writer.peakMiB), figure(f.reader.cpuMS), figure(f.reader.peakMiB),
			figure(f.writtenBytes/1e3), figure(f.readBytes/1e3)))
	}
	b.say("")
	for _, t := range r.targets {
		b.checkTarget(t.name, t.value, t.limit)
	}
}

// printFleets has a column for each size.
func (r *upkeepReport) printFleets(b *bench) {
	header := []string{"figure"}
	for _, f := range r.fleets {
		header = append(header, fmt.Sprintf("%d services, %d days", f.services, f.days))
	}
	b.say("\n%s", tableHead(header...))
	row := func(name string, value func(fleetResult) float64) {
		cells := []string{name}
		for _, f := range r.fleets {
			cells = append(cells, figure(value(f)))
		}
		b.say("%s", tableRow(cells...))
	}
	forEachService := func(name string, value func(fleetResult) float64) {
		row("for each service: "+name, func(f fleetResult) float64 { return value(f) / float64(f.services) })
	}
	row("kB of a flushed block", func(f fleetResult) float64 {
		return float64(f.flushes.areas[inBlocks].writtenBytes) / 1e3 / float64(f.flushes.newBlocks[0])
	})
	for level := range maxLevel + 1 {
		row(fmt.Sprint("blocks of level ", level), func(f fleetResult) float64 { return float64(f.all().newBlocks[level]) })
	}
	row("starts of the compactor", func(f fleetResult) float64 { return float64(f.starts) })
	row("its peak MiB", func(f fleetResult) float64 { return f.compactor.peakMiB })
	forEachService("CPU ms of flushes", func(f fleetResult) float64 { return f.flushes.cpuMS })
	forEachService("CPU ms of the compactor", func(f fleetResult) float64 { return f.compactor.cpuMS })
	for a, name := range areaNames {
		forEachService("kB, "+name, func(f fleetResult) float64 { return float64(f.all().areas[a].bytes()) / 1e3 })
	}
	for a, name := range areaNames {
		forEachService("requests, "+name, func(f fleetResult) float64 { return float64(f.all().areas[a].requests) })
	}
	if r.fleets[0].late.hasNewData() {
		row("late profile: kB of summaries written", func(f fleetResult) float64 { return float64(f.late.areas[inSummaries].writtenBytes) / 1e3 })
		row("late profile: CPU ms, with the starts", func(f fleetResult) float64 { return f.late.cpuMS })
	}
}
