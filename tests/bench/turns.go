package main

import (
	"cmp"
	"flag"
	"iter"
	"os"
	"runtime/debug"
	"slices"
	"strings"
	"syscall"
)

// The scenarios push and query differ only in their default stages.

func declarePush(flags *flag.FlagSet) func(*bench) {
	return declareTurns(flags, steps{"flush", "compact"})
}

func declareQuery(flags *flag.FlagSet) func(*bench) {
	return declareTurns(flags, steps{"heads", "blocks", "compacted"})
}

// turns gives the same work to one server, or to two in turns, so that noise of the machine hits both alike.
type turns struct {
	data                                  *dataset
	connections, profilesPerTurn, repeats int
	flushCount                            int
	rate                                  float64
	servers                               []*server
	figures                               comparison
}

func declareTurns(flags *flag.FlagSet, defaults steps) func(*bench) {
	name := flags.String("size", "medium", "the data set: tiny, small, medium or large")
	services := countFlag(flags, "services", 0, "services, instead of those of the size")
	pods := countFlag(flags, "pods", 0, "pods of a service, instead of those of the size")
	ticks := countFlag(flags, "ticks", 0, "profiles of each series, instead of those of the size")
	connections := countFlag(flags, "c", 64, "connections for pushes")
	rate := flags.Float64("rate", 0, "profiles a second; 0 = as fast as the server answers")
	profilesPerTurn := countFlag(flags, "turn", 500, "profiles of a turn in a comparison")
	flushes := countFlag(flags, "flushes", 1, "parts of the profiles, each of which a restart flushes")
	repeats := countFlag(flags, "n", 10, "repetitions of each query")
	runs := countFlag(flags, "runs", 1, "runs with new servers, of which the median is printed")
	steps := stepsFlag(flags, steps{"heads", "flush", "blocks", "compact", "compacted"}, defaults)
	targets := declareAgainst(flags)
	return func(b *bench) {
		preset, known := sizes[*name]
		if !known {
			abortf("unknown size %q", *name)
		}
		size := size{cmp.Or(*services, preset.services), cmp.Or(*pods, preset.pods), cmp.Or(*ticks, preset.ticks)}
		targets := targets(b.target)
		// The data set is most of the heap and has few pointers, so frequent collections are cheap.
		defer debug.SetGCPercent(debug.SetGCPercent(50))
		t := &turns{data: generate(openCorpus(b.corpus), size, b.seed, b.dataEnd(targets...)),
			connections: *connections, profilesPerTurn: *profilesPerTurn, repeats: *repeats, flushCount: *flushes, rate: *rate}
		b.say("# %v", t.data)
		var names []string
		for range *runs {
			t.servers, names = nil, nil
			for _, target := range targets {
				s := b.newServer(target, t.data.start, withoutCompaction)
				t.servers, names = append(t.servers, s), append(names, s.String())
			}
			t.run(steps)
			t.eachOwn(func(_ int, s *server) {
				if s.stop(syscall.SIGKILL); b.dir == "" && !b.failed.Load() {
					check(os.RemoveAll(s.dir))
				}
			})
		}
		b.say("\n%s", t.figures.markdown(names...))
	}
}

// declareAgainst returns a function that adds the second server, if there is one.
func declareAgainst(flags *flag.FlagSet) func(target) []target {
	against := flags.String("against", "", "compare with this `binary or URL`")
	more := flags.String("against-flags", "", "compare with a server that also has these `flags`")
	ingesters := flags.Int("against-ingesters", -1, "compare with a cluster of this many ingesters; 0 = one process")
	var pids []int
	pidsFlag(flags, "against-pid", "process `ids` of the server at the URL of -against", &pids)
	return func(first target) []target {
		if *against == "" && *more == "" && *ingesters < 0 {
			return []target{first}
		}
		if strings.Contains(*against, "://") {
			return []target{first, {url: *against, tenant: first.tenant, pids: pids}}
		}
		second := first
		second.url, second.pids, second.binary = "", nil, cmp.Or(*against, first.binary)
		if second.binary == "" {
			abortf("a comparison with -url requires -against")
		}
		if second.flags = slices.Concat(first.flags, strings.Fields(*more)); *ingesters >= 0 {
			second.ingesters = *ingesters
		}
		return []target{first, second}
	}
}

// order reverses the servers in every other turn.
func (t *turns) order(turn int) iter.Seq2[int, *server] {
	if turn%2 == 1 {
		return slices.Backward(t.servers)
	}
	return slices.All(t.servers)
}

// eachOwn visits the servers that the benchmark has started.
func (t *turns) eachOwn(visit func(side int, s *server)) {
	for side, s := range t.servers {
		if !s.isExternal() {
			visit(side, s)
		}
	}
}

func (t *turns) run(steps *steps) {
	pushCPU := t.push()
	if steps.has("heads") {
		t.query("heads", t.data.queries(), true)
	}
	compacts := steps.has("compact") || steps.has("compacted")
	if !steps.has("flush") && !steps.has("blocks") && !compacts {
		return
	}
	for side, s := range t.servers {
		if s.canRestart("flushing, compaction and queries from blocks") {
			flush := s.measure(func() { s.stop(syscall.SIGTERM) })
			t.figures.add(side, "push: with the last flush too", (pushCPU[side]+flush.cpuMS)/float64(s.ledger.totals().profiles))
			s.start(withoutCompaction)
			t.figures.add(side, "start until ready, ms", milliseconds(s.readyAfter))
			t.addStorage(side, "flushed", s.storage())
		}
	}
	if steps.has("blocks") {
		t.query("blocks", t.data.queries(), false)
	}
	if compacts {
		t.eachOwn(func(side int, s *server) {
			s.stop(syscall.SIGTERM)
			spent := s.measure(func() { s.compact() })
			t.figures.add(side, "compaction: CPU ms a profile", spent.cpuMS/float64(s.ledger.totals().profiles))
			t.addStorage(side, "compacted", s.storage())
			s.restart()
		})
	}
	if steps.has("compacted") {
		t.query("compacted", t.data.queries(), false)
	}
}

// push returns the CPU milliseconds of each server, with its background work.
func (t *turns) push() (cpuMS [2]float64) {
	var spent [2]cost
	perTurn := len(t.data.uploads)
	if len(t.servers) > 1 {
		perTurn = t.profilesPerTurn
	}
	var uploadsBefore [2]float64
	for side, s := range t.servers {
		if s.s3 {
			uploadsBefore[side] = s.metrics().bucketRequests("upload")
		}
		cpuMS[side] = -s.cpuMS()
	}
	perFlush := (len(t.data.uploads)-1)/max(t.flushCount, 1) + 1
	for flush, part := range slices.Collect(slices.Chunk(t.data.uploads, perFlush)) {
		if flush > 0 {
			// The flush counts as background work, and the start does not count.
			t.eachOwn(func(side int, s *server) {
				s.stop(syscall.SIGTERM)
				cpuMS[side] -= s.measure(func() { s.start(withoutCompaction) }).cpuMS
			})
		}
		for turn, uploads := range slices.Collect(slices.Chunk(part, perTurn)) {
			for side, s := range t.order(flush + turn) {
				spent[side] = spent[side].plus(s.measure(func() { t.pushTurn(s, uploads) }))
			}
		}
	}
	for side, s := range t.servers {
		s.checkAccepted()
		peak := max(spent[side].peakMiB, s.measure(s.settle).peakMiB)
		cpuMS[side] += s.cpuMS()
		pushed := s.ledger.totals()
		if pushed.refused > 0 {
			s.bench.say("%v: %v", s, pushed)
		}
		n, seconds := float64(pushed.profiles), spent[side].wallMS/1e3
		t.figures.add(side, "push: profiles a second", n/seconds)
		t.figures.add(side, "push: refused", float64(pushed.refused))
		t.figures.add(side, "push: p50 ms", quantile(pushed.latencies, 0.5))
		t.figures.add(side, "push: p99 ms", quantile(pushed.latencies, 0.99))
		t.figures.add(side, "push: peak MiB", peak)
		if s.s3 {
			uploads := s.metrics().bucketRequests("upload") - uploadsBefore[side]
			t.figures.add(side, "push: uploads to the bucket an hour", uploads/seconds*3600)
		}
		t.figures.add(side, "push: CPU ms a profile", spent[side].cpuMS/n)
		t.figures.add(side, "push: with background work", cpuMS[side]/n)
	}
	return cpuMS
}

func (t *turns) pushTurn(s *server, uploads []upload) {
	plan := schedule{s.bench.clock.now(), t.rate}
	parallel(t.connections, plan.paced(s.bench.clock, len(uploads)), func(i int) { s.push(plan.due(i), uploads[i]) })
}

func (t *turns) addStorage(side int, stage string, st storage) {
	t.figures.add(side, stage+": blocks", float64(len(st.blocks)))
	t.figures.add(side, stage+": bytes a profile", st.bytes/st.profiles)
	for _, kind := range st.kindsOfFiles() {
		t.figures.add(side, stage+": of these, "+kind, st.bytesByKindOfFile[kind]/st.profiles)
	}
}

// query measures each query with warm caches. Queries of blocks are also measured after a restart.
func (t *turns) query(stage string, queries []query, inHeads bool) {
	const perTurn = 5
	for _, q := range queries {
		var spent [2]cost
		var waits [2]latencies
		// Turn 0 warms the caches.
		for turn := 0; (turn-1)*perTurn < t.repeats; turn++ {
			for side, s := range t.order(turn) {
				if s.isExternal() && !inHeads {
					continue
				}
				if turn == 0 && inHeads {
					s.measureQuery(q, 1)
					continue
				} else if turn == 0 {
					s.restart()
					cold, _ := s.measureQuery(q, 1)
					t.figures.add(side, stage+": "+q.name+": cold CPU ms", cold.cpuMS)
					continue
				}
				cost, replies := s.measureQuery(q, min(perTurn, t.repeats-len(waits[side])))
				spent[side] = spent[side].plus(cost)
				for _, r := range replies {
					waits[side] = append(waits[side], r.latencyMS)
				}
			}
		}
		for side, waits := range waits {
			if row := stage + ": " + q.name; len(waits) > 0 {
				t.figures.add(side, row+": CPU ms", spent[side].cpuMS/float64(len(waits)))
				t.figures.add(side, row+": p50 ms", quantile(waits, 0.5))
				if q.method == flameGraph && q.service == "" {
					t.figures.add(side, row+": peak MiB", spent[side].peakMiB)
				}
			}
		}
	}
}
