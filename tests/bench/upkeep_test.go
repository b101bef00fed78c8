package main

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"io"
	"slices"
	"strings"
	"testing"
	"time"
)

func TestTheGeneratedHistoryCoversAllNamesAndHours(t *testing.T) {
	end := testEnd.Truncate(day).Add(5 * time.Hour)
	var text bytes.Buffer
	ids := generatedHistory{days: 3, blocksPerDay: 4, deadBlocks: 2, end: end}.writeJSON(&text, randomFor(1))
	var index struct {
		Blocks []struct {
			ULID      string
			TimeNanos [2]int64 `json:"time_nanos"`
			Shard     shard
		}
		Dead, Summaries []struct{ ULID, Period string }
	}
	check(json.Unmarshal(text.Bytes(), &index))
	if len(index.Blocks) != 12 || len(slices.Compact(ids)) != 12 || len(index.Dead) != 2 || len(index.Summaries) != 2*25+5 {
		t.Fatalf("got %d ids for %s", len(ids), &text)
	}
	from := ""
	for _, b := range index.Blocks {
		start := time.Unix(0, b.TimeNanos[0]).Truncate(day)
		_, isListed := slices.BinarySearch(ids, b.ULID)
		if !isListed || !strings.HasPrefix(b.ULID, ulidPrefix(start)) || b.Shard.From != from || b.TimeNanos[1] >= end.UnixNano() {
			t.Errorf("got %+v after the name %q", b, from)
		}
		from = b.Shard.Until
	}
}

func TestThinningKeepsTheLastDaysWhole(t *testing.T) {
	ids := generatedHistory{days: 10, blocksPerDay: 20, thinning: 10, end: testEnd}.writeJSON(io.Discard, randomFor(1))
	if want := 7*2 + fullDays*20; len(ids) != want {
		t.Errorf("got %d blocks, want %d", len(ids), want)
	}
}

func TestAStoredFrameHasItsContentInBlocks(t *testing.T) {
	content := bytes.Repeat([]byte("index"), 60_000)
	frame := storedZstd(content)
	var got []byte
	rest := frame[14:]
	for isLast := false; !isLast; {
		header := int(rest[0]) | int(rest[1])<<8 | int(rest[2])<<16
		size := header >> 3
		got, rest, isLast = append(got, rest[3:3+size]...), rest[3+size:], header&1 == 1
	}
	if !bytes.Equal(got, content) || len(rest) > 0 || binary.LittleEndian.Uint64(frame[6:]) != uint64(len(content)) {
		t.Errorf("got %d bytes, and %d after the last block", len(got), len(rest))
	}
}

func TestUpkeepThatGrowsFasterThanTheFleetMissesItsTargets(t *testing.T) {
	fleet := func(services, firstBlocks int, bytes, lateBytes int64) (r fleetResult) {
		r.services, r.days = services, 31
		r.flushes.newBlocks[0], r.compactor.newBlocks[1] = services/10, firstBlocks
		r.compactor.cpuMS = float64(services)
		r.compactor.areas[inIndex] = transfer{requests: int64(services), writtenBytes: bytes}
		r.late.areas[inSummaries].writtenBytes = lateBytes
		return r
	}
	var report upkeepReport
	report.addFleets([]fleetResult{fleet(100, 30, 1000, 10), fleet(1000, 400, 20_000, 100)}, &upkeepParts)
	report.addCompactors(1000, []float64{30, 30, 20, 20}, 50)
	var out strings.Builder
	b := &bench{out: &out}
	report.print(b)
	for _, line := range []string{
		"ok   blocks of the first compaction for each flushed one, 100 services, 31 days: 3,",
		"MISS blocks of the first compaction for each flushed one, 1000 services, 31 days: 4,",
		"ok   CPU of all upkeep for each service, 1000 to 100 services, 31 days: 1,",
		"MISS bytes of all upkeep for each service, 1000 to 100 services, 31 days: 2,",
		"MISS bytes of summaries written after one late profile, 1000 to 100 services, 31 days: 10,",
		"ok   the busiest of 4 compactors, % of their CPU, 1000 services: 30,",
		"MISS the same, % of the CPU of one compactor alone: 60,",
	} {
		if !strings.Contains(out.String(), line) || !b.failed.Load() {
			t.Errorf("the run does not fail with %q:\n%s", line, &out)
		}
	}
}
