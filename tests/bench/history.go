package main

import (
	"cmp"
	"encoding/json"
	"flag"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"sync"
	"syscall"
	"time"
)

// A history is a fleet with daily deploys, whose first services are large. It is stored beside its bucket.
type history struct {
	Services, Pods, Large, Samples int
	Every, Length                  time.Duration
	End                            time.Time
	Function                       string
	// Pushed has sums by hour and service, because a record for each profile would not fit into memory.
	Pushed       [][]struct{ CPU, InFunction int64 }
	Generated    string
	FlushedBytes float64
}

func declareHistory(flags *flag.FlagSet) func(*bench) {
	services := countFlag(flags, "services", 1000, "services")
	pods := countFlag(flags, "pods", 1, "pods of a service")
	large := countFlag(flags, "large", 3, "services whose profiles are not tiny")
	samples := countFlag(flags, "samples", 36000, "samples in an hour of a pod of a large service")
	every := flags.Duration("every", 5*time.Minute, "time between two profiles of a pod")
	length := flags.Duration("length", 3*day, "length of the history")
	dayBlocks := flags.Uint("day-blocks", 70, "limit blocks to the flushed bytes of a day, divided by this `number`; 0 = the server's default")
	steps := stepsFlag(flags, steps{"compact", "query"}, steps{"compact", "query"})
	return func(b *bench) {
		if b.url != "" || b.s3 {
			abortf("this scenario restarts the server and has its own S3 server, so it takes neither -url nor -s3")
		}
		if *every < time.Second || *every > 10*time.Minute || time.Hour%*every != 0 || *length < 3*time.Hour || *length%time.Hour != 0 {
			abortf("-every must divide an hour, and be from 1s to 10m; -length must be whole hours, at least 3h")
		}
		s := &server{target: b.target, bench: b}
		s.memoryBytes = cmp.Or(s.memoryBytes, 4<<30)
		s.flags = slices.Concat([]string{"-retention-period=365d", "-querier.timeout=10m", "-regressions.enabled=false"}, s.flags)
		b.say("# %v", s)
		h := &history{Services: *services, Pods: *pods, Large: min(*large, *services), Samples: *samples,
			Every: *every, Length: *length, End: b.dataEnd()}
		if saved, err := os.ReadFile(filepath.Join(b.dir, "history.json")); b.dir != "" && err == nil {
			check(json.Unmarshal(saved, h))
			s.useFolder(must(filepath.Abs(filepath.Join(b.dir, "server-1"))))
		} else {
			s.useFolder(b.folder())
			h.push(s)
			check(os.WriteFile(filepath.Join(b.root, "history.json"), must(json.Marshal(h)), 0o644))
		}
		b.say("%s", h.Generated)
		if steps.has("compact") {
			h.compact(s, *dayBlocks)
		}
		if steps.has("query") {
			h.askAll(s)
		}
	}
}

// push flushes each hour by a restart. It leaves the server stopped.
func (h *history) push(s *server) {
	b, ticks := s.bench, int(time.Hour/h.Every)
	large := &shape{services: h.Services, pods: h.Pods, podLifetime: day, newBuilds: true, events: max(h.Samples/ticks, 1)}
	tiny := &shape{events: 2}
	draw := func(s *shape, from *program, watched []bool, v variation, key uint64) upload {
		profile, watch := s.draw(from, kindCPU, watched, rand.New(rand.NewPCG(b.seed, key)))
		profile.duration = h.Every // without gaps, so that rates are known
		return upload{pprof: encode(profile, v), watch: watch}
	}
	captured := capturedPrograms(openCorpus(b.corpus))
	h.Function, _ = captured[0][kindCPU].usualFunction(rand.New(rand.NewPCG(1, 1)))
	programs, watched, tinyPools := make([]*program, len(captured)), make([][]bool, len(captured)), make([][]upload, len(captured))
	for i, c := range captured {
		r := rand.New(rand.NewPCG(b.seed, uint64(i)))
		programs[i] = c[kindCPU].withRareStacks(r)
		watched[i] = programs[i].stacksWith(h.Function)
		small := c[kindCPU].tiny(r)
		for range 400 {
			tinyPools[i] = append(tinyPools[i], draw(tiny, small, small.stacksWith(h.Function), variation{}, r.Uint64()))
		}
	}

	var spent cost
	var mutex sync.Mutex
	var refusal error
	// pushHour sends the profiles of a slot. A request has those of one pod, up to 100 kB.
	pushHour := func(hour int, service, slot uint64) {
		var profiles []byte
		var cpu, inFunction int64
		var err error
		for tick, i := 0, service%uint64(len(programs)); tick < ticks && err == nil; tick++ {
			elapsed := time.Duration(hour*ticks+tick) * h.Every
			p, key := large.podAt(service, slot, elapsed), mix(service, slot, uint64(elapsed))
			u, mapping := tinyPools[i][mix(b.seed, key)%uint64(len(tinyPools[i]))], large.mapping(p)
			if service < uint64(h.Large) {
				u = draw(large, programs[i], watched[i], large.variation(programs[i], p), key)
			}
			at := h.start().Add(elapsed + time.Duration(2e6+mix(service, slot)%996e6))
			profiles = putBytes(profiles, 2, putBytes(nil, 1, u.pprof.gzip(at, &mapping)))
			cpu, inFunction = cpu+u.pprof.cpuNanos, inFunction+u.watch.inFunction
			if tick == ticks-1 || len(profiles) > 100e3 || large.podAt(service, slot, elapsed+h.Every) != p {
				err, profiles = s.pushPatiently(putBytes(nil, 1, append(profiles, large.series(p, kindCPU).labels...))), nil
			}
		}
		mutex.Lock()
		defer mutex.Unlock()
		h.Pushed[hour][service].CPU += cpu
		h.Pushed[hour][service].InFunction += inFunction
		refusal = cmp.Or(refusal, err)
	}
	s.start(withoutCompaction)
	for hour := range int(h.Length / time.Hour) {
		h.Pushed = append(h.Pushed, make([]struct{ CPU, InFunction int64 }, h.Services))
		spent = spent.plus(s.measure(func() {
			parallel(16, slices.Values(large.podsAt(0)), func(p pod) { pushHour(hour, p.service, p.slot) })
			check(refusal)
			s.stop(syscall.SIGTERM)
		}))
		s.start(withoutCompaction)
	}
	flushed := s.storage()
	s.stop(syscall.SIGTERM)

	hourly, _ := (&shape{events: large.events * ticks}).draw(programs[0], kindCPU, nil, rand.New(rand.NewPCG(b.seed, 0)))
	stacks, profiles := map[string]bool{}, h.Services*h.Pods*int(h.Length/h.Every)
	for _, sample := range hourly.samples {
		stacks[fmt.Sprint(sample.stack)] = true
	}
	h.FlushedBytes = flushed.bytes
	h.Generated = fmt.Sprintf("generated: %d profiles, all pushed: %d services, %d pods each, every %v for %v until %s, daily deploys\n"+
		"generated: %d services with %d samples a profile, the first with about %d distinct stacks in an hour of a pod; the others with %d samples",
		profiles, h.Services, h.Pods, h.Every, h.Length, h.End.UTC().Format(time.DateOnly), h.Large, large.events, len(stacks), tiny.events)
	b.say("push: %s ms CPU a profile with flushes; %v; the generator had %s ms CPU\nflushed: %s, %s MB", figure(spent.cpuMS/float64(profiles)),
		spent, figure(milliseconds(self().cpu())), byLevel(flushed.blocks), figure(flushed.bytes/1e6))
}

func (h *history) start() time.Time { return h.End.Add(-h.Length) }

// pushPatiently repeats a request that a busy server refuses. Its profiles count once.
func (s *server) pushPatiently(request []byte) (err error) {
	poll(s.bench.clock, 5*time.Minute, time.Second, func() bool {
		var r response
		r, err = s.client.send(s.urlOf("distributor")+"/push.v1.PusherService/Push", typeProto, request)
		return r.status != http.StatusServiceUnavailable
	})
	return err
}

// compact starts the stopped server until a run neither merges nor summarises.
func (h *history) compact(s *server, dayBlocks uint) {
	b, flags := s.bench, s.flags
	defer func() { s.flags = flags }()
	// A run writes summaries for half of this interval.
	own := []string{"-compactor.compaction-interval=48h"}
	if dayBlocks > 0 {
		own = append(own, fmt.Sprintf("-compactor.max-block-bytes=%.0f", h.FlushedBytes*float64(day)/float64(h.Length)/float64(dayBlocks)))
	}
	s.flags = slices.Concat(own, flags)
	summaries := func(pattern string) []string {
		return must(filepath.Glob(filepath.Join(s.bucketDir(), "anonymous", "summaries", pattern)))
	}
	var mergesMS, summariesMS, peakMiB float64
	var st storage
	for changed := true; changed; s.stop(syscall.SIGTERM) {
		before, begin := summaries("*/*"), s.cpuMS()
		merges, mergedMS := 0.0, 0.0
		spent := s.measure(func() {
			s.start(withCompaction)
			s.await("compaction", day, 200*time.Millisecond, func() bool {
				m := s.metricsOf("compactor")
				if now := m.sum("pyroscope_compactor_compactions_total"); now > merges {
					merges, mergedMS = now, s.cpuMS()-begin
				}
				if m.sum("pyroscope_compactor_runs_failed_total") > 0 {
					abortf("compaction failed, see the log")
				}
				return m.sum("pyroscope_compactor_runs_completed_total") > 0
			})
		})
		if changed = merges > 0 || !slices.Equal(before, summaries("*/*")); changed {
			mergesMS, summariesMS, peakMiB = mergesMS+mergedMS, summariesMS+spent.cpuMS-mergedMS, max(peakMiB, spent.peakMiB)
		}
		st = s.storage()
	}
	longest, merge := 0.0, regexp.MustCompile(`(?m)^.*blocks compacted.*$`)
	seconds := regexp.MustCompile(`seconds=(\S+)`)
	for _, log := range must(filepath.Glob(filepath.Join(s.dir, "*.log"))) {
		for _, line := range merge.FindAll(must(os.ReadFile(log)), -1) {
			if found := seconds.FindSubmatch(line); found != nil {
				longest = max(longest, must(strconv.ParseFloat(string(found[1]), 64)))
			}
		}
	}
	b.say("compaction with %v: merges %s ms CPU, the longest %s s; summaries %s ms CPU (+%s %%); %s MiB", own,
		figure(mergesMS), figure(longest), figure(summariesMS), figure(100*summariesMS/mergesMS), figure(peakMiB))
	b.say("compacted: %s, %s MB, the largest %s MB; index %s MB", byLevel(st.blocks), figure(st.bytes/1e6), figure(st.largestBytes/1e6), figure(st.indexBytes/1e6))
	for _, period := range []string{"hour", "day"} {
		bytes := 0.0
		for _, file := range summaries(period + "/*/*") {
			bytes += float64(must(os.Stat(file)).Size())
		}
		b.say("summaries by %s: %d, %s MB (+%s %%)", period, len(summaries(period+"/*")), figure(bytes/1e6), figure(100*bytes/st.bytes))
	}
}
