package main

import (
	"fmt"
	"os"
	"slices"
	"syscall"
	"time"
)

// A stage prints what it does, and keeps the lines for later runs.
type stage struct {
	bench  *bench
	report []string
	// spent is the CPU of the servers and of fill, less that of the generator before the stage.
	spent time.Duration
}

func newStage(b *bench) *stage { return &stage{bench: b, spent: -self().cpu()} }

func (st *stage) say(format string, args ...any) {
	st.report = append(st.report, fmt.Sprintf(format, args...))
	st.bench.say(format, args...)
}

func (st *stage) fill(what string, from, to *server, copies []change) {
	st.spent += st.bench.fill(what, from, to, copies)
}

// discard deletes a stopped server whose data has been copied.
func (st *stage) discard(s *server) {
	st.spent += s.exitedCPU
	check(os.RemoveAll(s.dir))
}

func (st *stage) finish(what string) []string {
	st.say("%s took %v of CPU in all", what, (st.spent + self().cpu()).Round(time.Second))
	return st.report
}

// makeBlocks fills the bucket of a server. The newest day stays in a bucket of its own, from which summaries are made.
func (h *history) makeBlocks(s *server) {
	b := s.bench
	st := newStage(b)
	fleet := newRealFleet(openCorpus(b.corpus), b.seed)
	h.Function = fleet.function
	st.say("%v; %s", h, fleet.describe(realPods*realEvents*int(time.Hour/h.Originals[0].Every)))
	oneDay := historyServer(b, "day")
	for i, o := range h.Originals {
		pushed := historyServer(b, "pushed")
		o.push(pushed, fleet)
		pushed.merge("1h")
		merged := historyServer(b, "merged")
		st.fill("blocks", pushed, merged, o.hourCopies())
		stored := merged.merge("1h,6h,24h")
		_, profiles := o.profiles()
		st.say("services %v: pushed %v, every %v; their day has %d profiles in %s, %s MB",
			o.Roles, pushed.ledger.totals(), o.Every, profiles, byLevel(stored.blocks), figure(stored.bytes/1e6))
		st.fill("blocks", merged, oneDay, h.serviceCopies(i))
		st.discard(pushed)
		st.discard(merged)
	}
	h.BlockBytes = oneDay.bytesOf("blocks/*/*")
	st.fill("blocks", oneDay, s, h.dayCopies())
	st.say("a day of the fleet has %d blocks with %s MB", len(oneDay.filesOf("blocks/*")), figure(h.BlockBytes/1e6))
	h.BlocksReport = st.finish("making the blocks")
}

// makeSummaries lets the server summarise the newest day, and copies the result to all days.
func (h *history) makeSummaries(s *server) {
	b := s.bench
	st := newStage(b)
	summarised := emptyServer(b, "summarised")
	summarised.flags = slices.Concat([]string{alwaysSummarise}, summarised.flags)
	st.fill("blocks", historyServer(b, "day"), summarised, []change{{}})
	merges, spent, _ := summarised.compactAndSummarise()
	if merges.cpuMS > 0 {
		abortf("the server has merged the blocks of the day again, so its summaries may not fit their copies")
	}
	summarised.start(withoutCompaction)
	summarised.checkSummaries(h.End.Add(-day))
	summarised.stop(syscall.SIGTERM)
	st.fill("summaries", summarised, s, h.dayCopies())
	st.discard(summarised)
	ofHours := s.bytesOf("summaries/hour/*/*") / float64(h.storedDays())
	ofDay := s.bytesOf("summaries/day/*/*") / float64(h.storedDays())
	st.say("summaries of a day, by %s: %s MB for its hours and %s MB for the day, which is %s %% of its blocks; %v",
		s.binary, figure(ofHours/1e6), figure(ofDay/1e6), figure(100*(ofHours+ofDay)/h.BlockBytes), spent)
	h.SummariesReport = st.finish("making the summaries")
}

// push leaves the server stopped. Back-dated heads never reach their age, so restarts flush them.
func (o *original) push(s *server, fleet *realFleet) {
	for _, recordings := range o.flushes() {
		s.start(withoutCompaction)
		fleet.pushAll(s, recordings, (&shape{real: true}).kinds())
		s.stop(syscall.SIGTERM)
	}
	pods := map[string]pod{}
	for _, r := range slices.Concat(o.flushes()...) {
		pods[newSeries(realLabels(r.pod)...).pod] = r.pod
	}
	for _, r := range s.ledger.records() {
		if p := pods[r.series.pod]; r.cpuNanos > 0 {
			o.Pushed = append(o.Pushed, pushedCPU{Service: p.service, Slot: p.slot, TimeMS: r.timeMS, CPU: r.cpuNanos, InFunction: r.inFunction})
		}
	}
}

// serviceCopies makes the groups of an original. Their shards cover all names, as those of a split do.
func (h *history) serviceCopies(original int) (copies []change) {
	for i, g := range h.Groups {
		if g.Original != original {
			continue
		}
		c := change{Renames: renames{}, Shard: &shard{}}
		if i > 0 {
			c.Shard.From = realServiceName(g.FirstService)
		}
		if i+1 < len(h.Groups) {
			c.Shard.Until = realServiceName(h.Groups[i+1].FirstService)
		}
		for service, role := range h.Originals[original].Roles {
			for _, p := range podsOfDay(uint64(service), role) {
				c.Renames.add(p, pod{service: g.FirstService + p.service, slot: p.slot, deploy: p.deploy})
			}
		}
		copies = append(copies, c)
	}
	return copies
}

// dayCopies makes all days of the newest one. The pods of an evening are those of the next morning.
func (h *history) dayCopies() (copies []change) {
	for back := range uint64(h.storedDays()) {
		c := change{ShiftNanos: -time.Duration(back) * day, Renames: renames{}}
		for _, m := range h.services() {
			for _, p := range podsOfDay(m.number, m.role) {
				c.Renames.add(p, pod{service: p.service, slot: p.slot, deploy: p.deploy - back})
			}
		}
		copies = append(copies, c)
	}
	return copies
}

// podsOfDay returns the pods of a service on the newest day.
func podsOfDay(service uint64, r role) (pods []pod) {
	for slot := range r.pods() {
		pods = append(pods, pod{service, slot, lastDeploy - 1}, pod{service, slot, lastDeploy})
	}
	return pods
}
