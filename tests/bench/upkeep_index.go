package main

import (
	"fmt"
	"syscall"
	"time"
)

// A flushResult has the means of some flushes, each with the query after it. The peaks are the highest of all.
type flushResult struct {
	name           string
	writer, reader cost
	// The bytes are those of the index.
	readBytes, writtenBytes float64
}

// measureFlushes runs a cluster on a history that ends shortly before. Its processes keep running, as do their caches.
func (u *upkeep) measureFlushes(t target, days, blocksPerDay, thinning int) flushResult {
	b := u.bench
	// The compactor would read the blocks of the last two hours, for the summaries of five minutes.
	end := b.clock.now().Truncate(time.Hour).Add(-2 * time.Hour)
	history := generatedHistory{days: days, blocksPerDay: blocksPerDay, deadBlocks: blocksPerDay, end: end, thinning: thinning}
	r := flushResult{name: fmt.Sprintf("%d entries in %d days", history.entries(), days)}
	if thinning > 1 {
		r.name += fmt.Sprint(", thinned by ", thinning)
	}
	b.say("%s, %s", r.name, t.binary)
	in := u.newInstallation(t, history)
	defer in.close()
	s := in.processes([]string{writerRoles, readerRoles}, "-ingester.max-head-age=1s")
	s.start(withoutCompaction)
	writer, reader := s.processes[0], s.processes[1]
	start := b.clock.now().Truncate(time.Second)

	// The first flush fills the caches, and compresses the generated snapshot.
	in.measure(s, func() { in.flushAndQuery(s, start) })
	share := 1 / float64(u.flushes)
	for range u.flushes {
		writerCPU, readerCPU := writer.cpu(), reader.cpu()
		spent := in.measure(s, func() { in.flushAndQuery(s, start) })
		r.writer = r.writer.plus(cost{cpuMS: share * milliseconds(writer.cpu()-writerCPU), peakMiB: writer.peakMiB()})
		r.reader = r.reader.plus(cost{cpuMS: share * milliseconds(reader.cpu()-readerCPU), peakMiB: reader.peakMiB()})
		r.readBytes += share * float64(spent.areas[inIndex].readBytes)
		r.writtenBytes += share * float64(spent.areas[inIndex].writtenBytes)
		b.say("  a flush and a query: %v", spent)
	}
	s.stop(syscall.SIGKILL)
	return r
}

// flushAndQuery pushes one profile, waits until its block is listed, and asks for all profiles since the start.
func (in *installation) flushAndQuery(s *server, start time.Time) {
	now := in.bench.clock.now().Truncate(time.Second)
	s.mustPush(modelProfile(in.bench.seed, modelServiceName(0), 1, now.Add(time.Millisecond)))
	s.await("the flush", 10*time.Minute, 50*time.Millisecond, func() bool { return in.bucket.usage.soFar().newBlocks[0] > 0 })
	in.awaitQuiet(s)
	s.verifyComplete(s.ask(query{name: "flame graph after a flush", method: flameGraph, start: start, end: now.Add(time.Second)}))
}
