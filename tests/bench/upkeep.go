package main

import (
	"errors"
	"flag"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

const (
	monthDays          = 31
	thirteenMonthsDays = 396
	// The parts history and entries each compare two indexes.
	shortHistoryDays, longHistoryDays = 40, 400
	historyServices                   = 1000
	fewEntries                        = 40_000
	sharingCompactors                 = 4
)

var upkeepParts = steps{"compaction", "upkeep", "late", "compactors", "history", "entries"}

// An upkeep measures the background work for one large tenant. README.md says what its model scales and leaves out.
type upkeep struct {
	bench           *bench
	parts           *steps
	hours, flushes  int
	group, thinning int
	delays          bool
	report          upkeepReport
}

func declareUpkeep(flags *flag.FlagSet) func(*bench) {
	parts := listFlag(flags, "parts", "part", "the `parts` to run", upkeepParts, upkeepParts)
	sizes := countsFlag(flags, "services", []int{100, 1000, 10_000}, "sizes of the fleet, each ten times the one before")
	histories := countsFlag(flags, "days", []int{monthDays, thirteenMonthsDays}, "lengths of the fleet's generated history")
	hours := countFlag(flags, "hours", 2, "pushed hours of the fleet, at most 8")
	shared := countFlag(flags, "shared-services", 1000, "services of the part compactors")
	entries := countFlag(flags, "entries", 2_000_000, "entries of the larger index of the part entries")
	flushes := countFlag(flags, "flushes", 5, "measured flushes of the parts history and entries")
	group := countFlag(flags, "group", 1, "services of a fleet that are stored as one, at most 10")
	thinning := countFlag(flags, "thin", 1, "divisor of the entries of old days, in the fleets and the larger index of the part entries")
	baseline := flags.String("baseline", "", "the `program` whose flush with 40,000 entries is the target of the part entries")
	delays := flags.Bool("delay", true, "delay each request to the bucket by 30 ms")
	return func(b *bench) {
		if b.url != "" || b.s3 || b.ingesters > 0 {
			abortf("this scenario starts its own processes and bucket, so it takes none of -url, -ingesters and -s3")
		}
		if *hours > 8 || *group > 10 || slices.Max(*histories) > longHistoryDays || *entries < thirteenMonthsDays {
			abortf("-hours must be at most 8, -group at most 10, -days at most %d, and -entries at least %d", longHistoryDays, thirteenMonthsDays)
		}
		u := &upkeep{bench: b, parts: parts, hours: *hours, flushes: *flushes, group: *group, thinning: *thinning, delays: *delays}
		u.describe()
		if parts.has("compaction") || parts.has("upkeep") || parts.has("late") {
			for _, days := range *histories {
				u.measureSizes(*sizes, days)
			}
		}
		if parts.has("compactors") {
			sharedMS, aloneMS := u.measureCompactors(*shared, sharingCompactors)
			u.report.addCompactors(*shared, sharedMS, aloneMS)
		}
		if parts.has("history") {
			const blocksPerDay = historyServices / servicesPerDayBlock
			short := u.measureFlushes(b.target, shortHistoryDays, blocksPerDay, 1)
			u.report.addHistories(short, u.measureFlushes(b.target, longHistoryDays, blocksPerDay, 1))
		}
		if parts.has("entries") {
			u.measureEntries(*entries, *baseline)
		}
		u.report.print(b)
	}
}

func (u *upkeep) describe() {
	latency := "no delay"
	if u.delays {
		latency = fmt.Sprint("a delay of ", bucketLatency)
	}
	u.bench.say("# %s; the bucket has %s", &server{target: u.bench.target}, latency)
	u.bench.say("# real: the processes, the numbers of ingesters and of flushed blocks, and the work for %d h of one day", u.hours)
	u.bench.say("# scaled: the bytes of a block and of a service are divided by %d; a service has one profile of three functions in each flush", sizeDivisor)
	if u.group > 1 {
		u.bench.say("# grouped: %d services of a fleet are stored as one, with the bytes of all", u.group)
	}
	if u.thinning > 1 {
		u.bench.say("# thinned: all but the last %d days of a fleet and of the larger index of entries have 1/%d of their entries", fullDays, u.thinning)
	}
	u.bench.say("# generated: the history is entries of the index, without objects; nothing is copied\n")
}

func (u *upkeep) measureSizes(sizes []int, days int) {
	var results []fleetResult
	for _, services := range sizes {
		results = append(results, u.measureFleet(services, days))
	}
	u.report.addFleets(results, u.parts)
}

func (u *upkeep) measureEntries(entries int, baseline string) {
	smaller := u.bench.target
	if baseline != "" {
		smaller.binary = baseline
	}
	few := u.measureFlushes(smaller, monthDays, (fewEntries+monthDays-1)/monthDays, 1)
	many := u.measureFlushes(u.bench.target, thirteenMonthsDays, (entries+thirteenMonthsDays-1)/thirteenMonthsDays, u.thinning)
	if baseline == "" {
		u.report.flushes = append(u.report.flushes, few, many)
		return
	}
	few.name += ", baseline"
	u.report.addEntries(few, many)
}

// countsFlag declares a flag whose value is a list of positive numbers.
func countsFlag(flags *flag.FlagSet, name string, values []int, help string) *[]int {
	defaults := strings.ReplaceAll(strings.Trim(fmt.Sprint(values), "[]"), " ", ",")
	flags.Func(name, fmt.Sprintf("%s (`N,…`) (default %s)", help, defaults), func(text string) error {
		values = nil
		for word := range strings.SplitSeq(text, ",") {
			value, err := strconv.Atoi(word)
			if err != nil || value < 1 {
				return errors.New("want positive numbers, separated by commas")
			}
			values = append(values, value)
		}
		return nil
	})
	return &values
}
