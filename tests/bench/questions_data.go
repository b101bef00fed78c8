package main

import (
	"encoding/json"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"
	"syscall"
	"time"
)

const (
	largeNumber = 0   // of the large service
	newRelease  = 108 // runs from noon of yesterday. Those of all days have three digits, so that fill can rename them
	askedDays   = 8   // yesterday and its copies
	// inHead is the length of the newest profiles, which are pushed after each start.
	inHead = 7*time.Minute + 30*time.Second
)

// An askedFleet has one large service, and small ones with one pod each. It is stored beside its bucket.
type askedFleet struct {
	Pods, Services, Endpoints, Seed uint64
	Events                          int // of a profile of the large service
	Yesterday                       time.Time

	programs []*endlessProgram // services take them in turn
}

func (f *askedFleet) today() time.Time { return f.Yesterday.Add(day) }

// now is the moment at which all questions are asked.
func (f *askedFleet) now() time.Time { return f.today().Add(3*time.Hour + inHead) }

func releaseName(deploy uint64) string { return fmt.Sprint("rel-", deploy) }

func askedPodName(p pod) string {
	return fmt.Sprintf("%s-%s-%04d", realServiceName(p.service), releaseName(p.deploy), p.slot)
}

func askedSeries(p pod) *series {
	service := realServiceName(p.service)
	return newSeries("__name__", "process_cpu", "service_name", service, "namespace", p.namespace(), "container", service,
		"cluster", "prod-eu-1", "env", "production", "pod", askedPodName(p), "node", fmt.Sprint("node-", mix(p.service, p.slot)%100),
		"zone", fmt.Sprint("zone-", p.slot%3), "version", releaseName(p.deploy))
}

// recordings returns those of the pods of a service, for the ticks from one time and before another. Each starts
// 1 to 14 s after its tick. To push less, the small services are thin before the last hour.
func (f *askedFleet) recordings(service uint64, from, until time.Time) (all []recording) {
	pods, every, events := f.Pods, usualInterval, f.Events
	if service != largeNumber {
		pods, events = 1, 200
		if from.Before(f.now().Add(-inHead - time.Hour)) {
			every, events = time.Minute, 20
		}
	}
	for slot := range pods {
		for tick := from; tick.Before(until); tick = tick.Add(every) {
			p := pod{service: service, slot: slot, deploy: newRelease}
			if tick.Before(f.Yesterday.Add(deployHour * time.Hour)) {
				p.deploy--
			}
			phase := time.Duration(1e9 + mix(service, slot)%13e9 + mix(service, slot, uint64(tick.Unix()))%1e6)
			all = append(all, recording{pod: p, start: tick.Add(phase), duration: every, events: events})
		}
	}
	return all
}

// push sends the profiles of the first services, as fast as the server takes them.
func (f *askedFleet) push(s *server, services uint64, from, until time.Time) {
	var recordings []recording
	for service := range services {
		recordings = append(recordings, f.recordings(service, from, until)...)
	}
	var refusal atomic.Pointer[error]
	parallel(2, slices.Chunk(recordings, 30), func(some []recording) {
		if refusal.Load() != nil {
			return
		}
		var request []byte
		for _, of := range some {
			request = putSeries(request, askedSeries(of.pod).labels, f.encode(of).gzip(of.start, nil))
		}
		if err := s.pushPatiently(request); err != nil {
			refusal.CompareAndSwap(nil, &err)
		}
	})
	if err := refusal.Load(); err != nil {
		check(*err)
	}
}

// flush pushes some parts of time to a stopped server, and flushes each with a stop.
func (f *askedFleet) flush(s *server, from time.Time, parts int, length time.Duration) {
	for part := range time.Duration(parts) {
		s.start(withoutCompaction)
		f.push(s, f.Services, from.Add(part*length), from.Add((part+1)*length))
		s.stop(syscall.SIGTERM)
	}
}

// open makes the data, unless an earlier run has left it in the folder. Its fleet then replaces this one.
func (f *askedFleet) open(b *bench) {
	corpus := openCorpus(b.corpus)
	for _, name := range orderedPrograms(corpus) {
		f.programs = append(f.programs, newEndlessProgram(corpus.profile(name, "cpu")))
	}
	file := filepath.Join(b.rootFolder(), "questions.json")
	if saved, err := os.ReadFile(file); err == nil {
		check(json.Unmarshal(saved, f))
		return
	}
	f.store(b)
	check(os.WriteFile(file, must(json.Marshal(f)), 0o644))
}

// store makes a compacted yesterday, its copies for the days before, two compacted hours of today, and the last hour in
// four flushed blocks.
func (f *askedFleet) store(b *bench) {
	must(os.Stat(b.fillProgram())) // before minutes of pushes
	st := newStage(b)
	step := func(name string, s *server, work func()) { st.say("%s: %v", name, s.measure(work)) }
	oneDay := emptyServer(b, "yesterday")
	step("pushes of yesterday, with flushes", oneDay, func() { f.flush(oneDay, f.Yesterday, 24, time.Hour) })
	merges, summaries, stored := oneDay.compactAndSummarise()
	st.say("its merges: %v; %s, %s MB", merges, byLevel(stored.blocks), figure(stored.bytes/1e6))
	st.say("its summaries: %v; %s MB", summaries, figure(oneDay.bytesOf("summaries/*/*/*")/1e6))
	oneDay.checkSummariesExist(f.Yesterday)

	var days []change
	for ago := range uint64(askedDays) {
		names := renames{releaseName(newRelease): releaseName(newRelease - ago), releaseName(newRelease - 1): releaseName(newRelease - 1 - ago)}
		days = append(days, change{ShiftNanos: -time.Duration(ago) * day, Renames: names})
	}
	all := emptyServer(b, storedName)
	st.fill("blocks", oneDay, all, days)
	st.fill("summaries", oneDay, all, days)
	st.discard(oneDay)

	step("two hours of today, with compaction", all, func() {
		f.flush(all, f.today(), 2, time.Hour)
		all.compactAndSummarise()
	})
	step("the last hour", all, func() {
		f.flush(all, f.today().Add(2*time.Hour), 4, flushInterval)
		all.start(withoutCompaction) // adds the last block to the index
		all.stop(syscall.SIGTERM)
	})
	st.spent += all.exitedCPU
	st.finish("making the data")
}

// linkFiles makes a copy of a folder from hard links.
func linkFiles(from, to string) {
	check(fs.WalkDir(os.DirFS(from), ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if entry.IsDir() {
			return os.MkdirAll(filepath.Join(to, name), 0o755)
		}
		return os.Link(filepath.Join(from, name), filepath.Join(to, name))
	}))
}
