package main

import (
	"cmp"
	"encoding/json"
	"flag"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"
)

// A podPlan is a process of an application in the folder scorecard. The recording has three phases.
type podPlan struct {
	name, fault string
	// only names the runtimes whose profiler can see the fault, if not all can.
	only    []string
	rebuilt bool
	// hasTenants adds a tenant to each request, and the streams that need the whole shop.
	hasTenants bool
	firstPhase int
	// traffic has a factor for each phase of its life. A job has none.
	traffic []int
}

var (
	withLockProfile  = []string{"go", "java"}
	withBlockProfile = []string{"go"}
)

// The short lives are spread over the phases, so that the load of the machine is even.
var podPlans = []podPlan{
	{name: "base-1", traffic: []int{1, 2, 1}},
	{name: "base-2", traffic: []int{1, 2, 1}},
	{name: "leak", fault: "leak", traffic: []int{1, 1, 1}},
	{name: "cache", fault: "cache", traffic: []int{1, 1, 1}},
	{name: "slower-1", fault: "slower", traffic: []int{1}},
	{name: "rows-1", fault: "rows", traffic: []int{1}},
	{name: "rows-2", fault: "rows", traffic: []int{1}},
	{name: "carrier", fault: "carrier", only: withBlockProfile, traffic: []int{1, 1}},
	{name: "tenants-1", only: withBlockProfile, hasTenants: true, traffic: []int{1, 2, 1}},
	{name: "tenants-2", only: withBlockProfile, hasTenants: true, traffic: []int{1, 1, 1}},
	{name: "watchers", fault: "watchers", only: withBlockProfile, hasTenants: true, traffic: []int{1, 1, 1}},
	{name: "backlog", fault: "backlog", only: withBlockProfile, hasTenants: true, traffic: []int{1, 1, 1}},
	{name: "two-calls", fault: "carrier", only: withBlockProfile, hasTenants: true, traffic: []int{1, 1, 1}},
	{name: "pool", fault: "pool", only: withBlockProfile, hasTenants: true, traffic: []int{1, 1}},
	{name: "receipts", fault: "receipts", only: []string{"node"}, traffic: []int{1, 1, 1}},
	{name: "one-tenant-1", fault: "tenant", only: withBlockProfile, hasTenants: true, traffic: []int{1}},
	{name: "one-tenant-2", fault: "tenant", only: withBlockProfile, hasTenants: true, firstPhase: 1, traffic: []int{1}},
	{name: "slower-2", fault: "slower", firstPhase: 1, traffic: []int{1}},
	{name: "slower-3", fault: "slower", firstPhase: 1, traffic: []int{1}},
	{name: "rebuilt-1", rebuilt: true, firstPhase: 2, traffic: []int{1}},
	{name: "rebuilt-2", rebuilt: true, firstPhase: 2, traffic: []int{1}},
	{name: "lock-1", fault: "lock", only: withLockProfile, firstPhase: 2, traffic: []int{1}},
	{name: "lock-2", fault: "lock", only: withLockProfile, firstPhase: 2, traffic: []int{1}},
	{name: "slower-4", fault: "slower", firstPhase: 2, traffic: []int{1}},
	{name: "job-1"},
	{name: "job-2"},
	{name: "job-slower", fault: "slower"},
}

// stagedRuntimes are those with an SDK.
func stagedRuntimes() (runtimes []webRuntime) {
	for _, r := range webRuntimes {
		if r.name == "python" {
			r.command = gunicornCommand("storefront")
		}
		if !r.underPySpy {
			runtimes = append(runtimes, r)
		}
	}
	return runtimes
}

func declareStage(flags *flag.FlagSet) func(*bench) {
	runtimes := choiceFlag(flags, "runtimes", stagedRuntimes(), func(r webRuntime) string { return r.name })
	plans := choiceFlag(flags, "pods", podPlans, func(p podPlan) string { return p.name })
	phase := flags.Duration("phase", stagedPhase, "the length of each of the three phases; shorter ones are for trials")
	cache := flags.String("cache", "", "install the applications in this `folder` (default scorecard in $FLAMESTORE_CACHE)")
	recording := flags.String("record", "", "save the uploads and pods.json in this `folder`")
	return func(b *bench) {
		if *recording == "" || *phase < 10*time.Second {
			abortf("give -record, and a -phase of at least 10s")
		}
		check(os.MkdirAll(*recording, 0o755))
		folder := cmp.Or(*cache, defaultCache("scorecard"))
		apps := installApps(b, *runtimes, besideSources("scorecard"), folder)
		rebuiltApps := installApps(b, *runtimes, withMovedLines(besideSources("scorecard"), b.folder()), filepath.Join(folder, "next"))
		s := b.newServer(b.target, b.clock.now(), withCompaction)
		logs := b.folder()

		var pods []*stagedPod
		for _, plan := range *plans {
			for _, r := range *runtimes {
				if plan.only != nil && !slices.Contains(plan.only, r.name) {
					continue
				}
				w := &webService{runtime: r, server: s, clock: b.clock, client: newClient(""),
					appDir: filepath.Join(apps, r.folder), logDir: logs, readingInterval: time.Second}
				w.Service = r.name + "-" + plan.name
				if plan.rebuilt {
					w.appDir = filepath.Join(rebuiltApps, r.folder)
				}
				pods = append(pods, &stagedPod{webService: w, plan: plan, phase: *phase})
			}
		}
		b.say("# %d processes in three phases of %v; %v", len(pods), *phase, s)
		playPods(b.clock, pods)
		savePods(*recording, pods)
	}
}

// withMovedLines copies the sources, and puts empty lines at the start of each program file.
func withMovedLines(sources, dir string) string {
	check(os.CopyFS(dir, os.DirFS(sources)))
	check(filepath.WalkDir(dir, func(path string, _ fs.DirEntry, err error) error {
		if err != nil || !slices.Contains([]string{".go", ".py", ".js", ".java"}, filepath.Ext(path)) {
			return err
		}
		return os.WriteFile(path, []byte(strings.Repeat("\n", 7)+string(must(os.ReadFile(path)))), 0o644)
	}))
	return dir
}

// playPods runs the jobs last and one by one, because each takes a whole core.
func playPods(clock clock, pods []*stagedPod) {
	begin := clock.now()
	var playing sync.WaitGroup
	for _, p := range pods {
		if p.plan.traffic != nil {
			sleepUntil(clock, begin.Add(time.Duration(p.plan.firstPhase)*p.phase))
			playing.Go(func() { p.report(attempt(p.serve)) })
			clock.sleep(2 * startPause)
		}
	}
	playing.Wait()
	for _, p := range pods {
		if p.plan.traffic == nil {
			p.report(attempt(p.runJob))
		}
	}
}

// savePods keeps the entries of other pods in pods.json.
func savePods(dir string, pods []*stagedPod) {
	measured := map[string]measuredPod{}
	if earlier, err := os.ReadFile(filepath.Join(dir, "pods.json")); err == nil {
		check(json.Unmarshal(earlier, &measured))
	}
	for _, p := range pods {
		packUploads(filepath.Join(dir, p.Service+".jsonl.xz"), p.uploads)
		p.report(attempt(func() {
			sent, _ := sentCPU(p.runtime, p.uploads, p.file(".jfr"))
			p.measured.SentMs = sent.Milliseconds()
		}))
		measured[p.Service] = p.measured
	}
	check(os.WriteFile(filepath.Join(dir, "pods.json"), append(must(json.MarshalIndent(measured, "", "  ")), '\n'), 0o644))
}
