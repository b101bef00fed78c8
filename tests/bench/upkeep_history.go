package main

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"time"
)

const (
	// servicesPerDayBlock busy services fill three quarters of a block of 512 MiB in a day.
	servicesPerDayBlock = 5
	servicesPerIngester = 170
	flushesPerHour      = 5
	fullDays            = 3
	// historyMargin ends the blocks of a day early, so that the summaries of the next hour do not depend on them.
	historyMargin = 30 * time.Minute
)

func modelServiceName(number int) string { return fmt.Sprintf("service-%05d", number) }

func ingestersFor(services int) int {
	return max((services+servicesPerIngester/2)/servicesPerIngester, 1)
}

// A generatedHistory is an index in version 3 of docs/reference/index-format.md. Its blocks have no objects, and its
// summaries are empty, so that the server has nothing to do for them.
type generatedHistory struct {
	days, blocksPerDay int
	// end is a whole hour. The last day ends there, and has as many blocks as the others.
	end time.Time
	// deadBlocks are marked at the end.
	deadBlocks int
	// thinning divides the blocks of each day before the last fullDays. 0 keeps them all.
	thinning int
}

func (h generatedHistory) entries() int { return h.days * h.blocksPerDay }

func (h generatedHistory) blocksOf(dayNumber int) int {
	if h.thinning > 1 && dayNumber < h.days-fullDays {
		return max(h.blocksPerDay/h.thinning, 1)
	}
	return h.blocksPerDay
}

func (h generatedHistory) dayStart(number int) time.Time {
	return h.end.Add(-time.Hour).Truncate(day).Add(-time.Duration(h.days-1-number) * day)
}

func (h generatedHistory) dayEnd(number int) time.Time {
	if number == h.days-1 {
		return h.end
	}
	return h.dayStart(number + 1)
}

// store makes this the only snapshot of a bucket.
func (h generatedHistory) store(bucket *countingS3, seed uint64) {
	var text bytes.Buffer
	bucket.emptyBlocks = h.writeJSON(&text, randomFor(seed, "history"))
	check(os.MkdirAll(bucket.path(blocksPrefix), 0o755))
	path := bucket.path(fmt.Sprintf("anonymous/index/%020d.json.zst", 1))
	check(os.MkdirAll(filepath.Dir(path), 0o755))
	check(os.WriteFile(path, storedZstd(text.Bytes()), 0o644))
}

// writeJSON returns the sorted ids of the live blocks.
func (h generatedHistory) writeJSON(w io.Writer, r *rand.Rand) (ids []string) {
	fmt.Fprintf(w, `{"version":3,"seq":1,"tenant":"anonymous","written_ms":%d,"blocks":[`, h.end.UnixMilli())
	for number := range h.days {
		start, end := h.dayStart(number), h.dayEnd(number).Add(-historyMargin)
		blocks := h.blocksOf(number)
		for shard := range blocks {
			id := randomULID(start, r)
			fmt.Fprintf(w, `%s{"ulid":"%s","level":%d,"version":2,"time_nanos":[%d,%d],"shard":{%s},"stats":[%d,%d,%d,%d]`,
				commaAfter(len(ids)), id, maxLevel, start.UnixNano()+r.Int64N(1e9), end.UnixNano()-r.Int64N(1e9), shardFields(shard, blocks),
				300+r.IntN(20), 860_000+r.IntN(4000), 60_000_000+r.IntN(1e7), modelBlockBytes/2+r.IntN(modelBlockBytes/2))
			if shard == blocks-1 {
				writeEpochs(w, ingestersFor(blocks*servicesPerDayBlock), start, r)
			}
			fmt.Fprint(w, "}")
			ids = append(ids, id)
		}
	}
	fmt.Fprint(w, `],"dead":[`)
	for i := range h.deadBlocks {
		fmt.Fprintf(w, `%s{"ulid":"%s","marked_ms":%d,"why":"compaction","bytes":%d,"origins":[]}`,
			commaAfter(i), randomULID(h.end.Add(-time.Hour), r), h.end.UnixMilli(), 1+r.IntN(modelBlockBytes))
	}
	fmt.Fprint(w, `],"summaries":[`)
	h.writeSummaries(w, r)
	fmt.Fprint(w, "]}")
	slices.Sort(ids)
	return ids
}

func shardFields(shard, shards int) string {
	fields := fmt.Sprintf(`"from":%q`, modelServiceName(shard*servicesPerDayBlock))
	if shard == 0 {
		fields = `"from":""`
	}
	if shard < shards-1 {
		fields += fmt.Sprintf(`,"until":%q`, modelServiceName((shard+1)*servicesPerDayBlock))
	}
	return fields
}

// writeEpochs names the flushes of a day, which the last of its blocks has.
func writeEpochs(w io.Writer, ingesters int, start time.Time, r *rand.Rand) {
	fmt.Fprint(w, `,"epochs":{`)
	for ingester := range ingesters {
		fmt.Fprintf(w, `%s"earlier-%d":[%d`, commaAfter(ingester), ingester, start.UnixMilli())
		for range 24*flushesPerHour - 1 {
			fmt.Fprint(w, ",", time.Hour.Milliseconds()/flushesPerHour-r.Int64N(1000))
		}
		fmt.Fprint(w, "]")
	}
	fmt.Fprint(w, "}")
}

func (h generatedHistory) writeSummaries(w io.Writer, r *rand.Rand) {
	count := 0
	write := func(period string, start time.Time) {
		fmt.Fprintf(w, `%s{"version":4,"ulid":"%s","period":%q,"is_empty":true,"is_evicted":false}`, commaAfter(count), randomULID(start, r), period)
		count++
	}
	for number := range h.days {
		start, end := h.dayStart(number), h.dayEnd(number)
		if end.Sub(start) == day {
			write("day", start)
		}
		for hour := start; hour.Before(end); hour = hour.Add(time.Hour) {
			write("hour", hour)
		}
	}
}

func commaAfter(elements int) string {
	if elements == 0 {
		return ""
	}
	return ","
}

func randomULID(at time.Time, r *rand.Rand) string {
	return ulidPrefix(at) + ulidDigits(r.Uint64(), 8) + ulidDigits(r.Uint64(), 8)
}

// storedZstd returns a frame of uncompressed blocks (RFC 8878), because Go's library has no encoder.
func storedZstd(content []byte) []byte {
	const (
		magic         = 0xFD2FB528
		sizeOf8Bytes  = 0xC0
		window128KiB  = 7 << 3
		maxBlockBytes = 128 << 10
	)
	frame := make([]byte, 0, len(content)+len(content)/1000+32)
	frame = append(binary.LittleEndian.AppendUint32(frame, magic), sizeOf8Bytes, window128KiB)
	frame = binary.LittleEndian.AppendUint64(frame, uint64(len(content)))
	for from := 0; from < len(content); from += maxBlockBytes {
		until := min(from+maxBlockBytes, len(content))
		header := (until - from) << 3
		if until == len(content) {
			header |= 1 // the last block
		}
		frame = append(append(frame, byte(header), byte(header>>8), byte(header>>16)), content[from:until]...)
	}
	return frame
}
