package main

import (
	"slices"
	"strings"
	"syscall"
	"time"
)

// alwaysSummarise gives summaries also to a tenant with few profiles.
const alwaysSummarise = "-compactor.summary-retention-period=500d"

// merge starts the stopped server until its blocks have the last of some ranges, and leaves it stopped. It gives
// summaries next to no time.
func (s *server) merge(ranges string) (stored storage) {
	flags := s.flags
	defer func() { s.flags = flags }()
	s.flags = slices.Concat(flags, []string{"-compactor.block-ranges=" + ranges, "-compactor.compaction-interval=1s"})
	for merges := -1; merges != 0; s.stop(syscall.SIGTERM) {
		merges = s.compact()
		stored = s.storage()
	}
	return stored
}

// compactAndSummarise starts the stopped server until a run neither merges nor summarises. Merges have the time of
// a run until the last one is seen, and summaries have the rest. Both have the peak memory of the whole runs.
func (s *server) compactAndSummarise() (merges, summaries cost, stored storage) {
	flags := s.flags
	defer func() { s.flags = flags }()
	// A run writes summaries for half of this interval.
	s.flags = slices.Concat([]string{"-compactor.compaction-interval=48h"}, flags)
	for changed := true; changed; s.stop(syscall.SIGTERM) {
		before := s.summaryFiles("*/*")
		cpuAtBegin := s.cpuMS()
		begin := s.bench.clock.now()
		var count float64
		var merging cost
		spent := s.measure(func() {
			s.start(withCompaction)
			s.await("compaction", day, 200*time.Millisecond, func() bool {
				m := s.metricsOf("compactor")
				if now := m.sum("pyroscope_compactor_compactions_total"); now > count {
					count = now
					merging = cost{cpuMS: s.cpuMS() - cpuAtBegin, wallMS: milliseconds(s.bench.clock.now().Sub(begin))}
				}
				if m.sum("pyroscope_compactor_runs_failed_total") > 0 {
					abortf("compaction failed, see the log")
				}
				return m.sum("pyroscope_compactor_runs_completed_total") > 0
			})
		})
		if changed = count > 0 || !slices.Equal(before, s.summaryFiles("*/*")); changed {
			merges = merges.plus(cost{merging.cpuMS, merging.wallMS, spent.peakMiB})
			summaries = summaries.plus(cost{spent.cpuMS - merging.cpuMS, spent.wallMS - merging.wallMS, spent.peakMiB})
		}
		stored = s.storage()
	}
	return merges, summaries, stored
}

// summaryFiles takes a pattern of PERIOD/ULID/FILE, or of its first parts.
func (s *server) summaryFiles(pattern string) []string {
	return s.filesOf("summaries/" + pattern)
}

// checkSummariesExist fails the run unless a day and each of its hours have a summary.
func (s *server) checkSummariesExist(start time.Time) {
	require := func(period string, window time.Time) {
		if len(s.summaryFiles(period+"/"+ulidPrefix(window)+"*/services.parquet")) == 0 {
			s.bench.fail("WRONG the %s from %s has no summary", period, window.UTC().Format(time.RFC3339))
		}
	}
	require("day", start)
	for hour := range time.Duration(24) {
		require("hour", start.Add(hour*time.Hour))
	}
}

// checkSummaries also requires that none lacks a service, which version 0.3 does not tell.
func (s *server) checkSummaries(start time.Time) {
	s.checkSummariesExist(start)
	const incomplete = "flamestore_compactor_incomplete_summaries"
	if m := s.metricsOf("compactor"); !strings.Contains(string(m), incomplete) {
		s.bench.fail("ERROR the compactor has no metric %s", incomplete)
	} else if count := m.sum(incomplete); count > 0 {
		s.bench.fail("WRONG %.0f summaries lack a service", count)
	}
}

// ulidPrefix returns the characters of a ULID that are its time.
func ulidPrefix(t time.Time) string { return ulidDigits(uint64(t.UnixMilli()), 10) }

// ulidDigits encodes the lowest bits of a number, five in each digit.
func ulidDigits(number uint64, count int) string {
	const digits = "0123456789ABCDEFGHJKMNPQRSTVWXYZ"
	var text []byte
	for shift := 5 * (count - 1); shift >= 0; shift -= 5 {
		text = append(text, digits[number>>shift&31])
	}
	return string(text)
}
