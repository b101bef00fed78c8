package main

import (
	"cmp"
	"flag"
	"math/rand/v2"
	"slices"
	"syscall"
	"time"
)

// A fleet pushes back-dated profiles of one shape.
type fleet struct {
	*shape
	seed     uint64
	end      time.Time
	programs [][2]*program // services take them in turn
	function string        // of the first service
	watched  []bool        // the stacks with that function
}

func declareFleet(flags *flag.FlagSet) func(*bench) {
	name := flags.String("shape", "wide", "wide, pods, churn, ebpf, builds, spans or jvm")
	scale := countFlag(flags, "x", 1, "scale")
	control := flags.Bool("control", false, "the same samples without the trait of the shape")
	cluster := flags.Bool("cluster", false, "the same as -ingesters 2")
	ticks := countFlag(flags, "ticks", 0, "profiles of each pod and kind, instead of those of the shape")
	all := steps{"live", "replay", "flush", "compact", "cold"}
	steps := stepsFlag(flags, all, all)
	return func(b *bench) {
		shape := shapes(*scale, *control)[*name]
		if shape == nil {
			abortf("unknown shape %q", *name)
		}
		if shape.ticks = cmp.Or(*ticks, shape.ticks); *cluster && b.url == "" {
			b.ingesters = cmp.Or(b.ingesters, 2)
		}
		f := newFleet(shape, openCorpus(b.corpus), b.seed, b.dataEnd(b.target))
		s := b.newServer(b.target, f.end.Add(-f.wholeRange()), withoutCompaction)
		b.say("# %s x%d control=%v: %d services, %d pods each, %v; %v", *name, *scale, *control, f.services, f.pods, f.length(), s)
		f.run(s, steps)
	}
}

func newFleet(shape *shape, c corpus, seed uint64, end time.Time) *fleet {
	f := &fleet{shape: shape, seed: seed, end: end}
	if shape.jvm {
		f.programs = [][2]*program{{inventJVM(rand.New(rand.NewPCG(seed, 0)))}}
	} else {
		f.programs = capturedPrograms(c)
	}
	// The function is the same for every seed.
	f.function, f.watched = f.programs[0][kindCPU].usualFunction(rand.New(rand.NewPCG(1, 1)))
	return f
}

func (f *fleet) run(s *server, steps *steps) {
	b := s.bench
	start, stop := func() { s.start(withoutCompaction) }, func() { s.stop(syscall.SIGTERM) }
	push := f.pushAll(s)
	s.checkAccepted()
	if s.canInspect("the size of heads") {
		m := s.metrics()
		b.say("heads: %.0f series, %.0f profiles, %.0f bytes", m.sum("pyroscope_tsdb_head_series"),
			m.sum("pyroscope_head_profiles"), m.sum("pyroscope_head_size_bytes"))
	}
	if steps.has("live") {
		f.askAll(s, "live", false)
	}
	if steps.has("replay") && s.ingesters == 0 && s.canRestart("replay") {
		s.stop(syscall.SIGKILL)
		b.say("start after a crash: %v", s.measure(start))
	}
	restarts := s.canRestart("flushing, compaction and cold queries")
	if restarts {
		push = push.plus(s.measure(stop))
	}
	pushed := s.ledger.totals()
	profiles := float64(pushed.profiles)
	b.say("push: %v; %s ms CPU each with flushes, %s MiB", pushed, figure(push.cpuMS/profiles), figure(push.peakMiB))
	if restarts && steps.has("flush") {
		b.say("start: %v", s.measure(start))
		b.say("flushed: %v", s.storage())
		stop()
	}
	if restarts && steps.has("compact") {
		var merges int
		spent := s.measure(func() { merges = s.compact() })
		b.say("compaction: %d merges, %s ms CPU a profile; %v", merges, figure(spent.cpuMS/profiles), spent)
		b.say("compacted: %v", s.storage())
		stop()
	}
	if restarts && steps.has("cold") {
		b.say("start: %v", s.measure(start))
		f.askAll(s, "cold", s.ingesters == 0)
		stop()
	}
}

// pushAll pushes over 16 connections. Back-dated heads never reach their age, so restarts flush them; the starts
// are not counted.
func (f *fleet) pushAll(s *server) (total cost) {
	for tick := 1; tick <= f.ticks; tick++ {
		elapsed := time.Duration(tick) * f.interval
		flushes := elapsed%cmp.Or(f.flushEvery, 15*time.Minute) == 0 && tick < f.ticks && !s.isExternal()
		total = total.plus(s.measure(func() {
			parallel(16, slices.Chunk(f.podsAt(elapsed), max(f.batch, 1)), func(pods []pod) {
				for _, k := range f.kinds() {
					var uploads []upload
					for _, p := range pods {
						uploads = append(uploads, f.upload(p, k, elapsed))
					}
					s.push(time.Time{}, uploads...)
				}
			})
			if flushes {
				s.stop(syscall.SIGTERM)
			} else if tick == f.ticks {
				s.settle()
			}
		}))
		if flushes {
			s.start(withoutCompaction)
		}
	}
	return total
}

func (f *fleet) upload(p pod, k kind, elapsed time.Duration) upload {
	var watched []bool
	if p.service == 0 && k == kindCPU {
		watched = f.watched
	}
	program := f.programs[p.service%uint64(len(f.programs))][k]
	r := rand.New(rand.NewPCG(f.seed, mix(p.service, p.slot, uint64(k), uint64(elapsed))))
	profile, watch := f.draw(program, k, watched, r)
	profile.mappings = []mapping{f.mapping(p)}
	// Each pod has its own phase within 15 seconds, never at a whole second.
	phase := time.Duration(p.id()%15)*time.Second + time.Duration(2e6+p.id()%996e6)
	return upload{series: f.series(p, k), pprof: encode(profile, f.variation(program, p)),
		at: f.end.Add(elapsed - f.length() - phase), watch: watch}
}
