package main

import (
	"cmp"
	"encoding/json"
	"flag"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"time"
)

const (
	// truthTolerance is the largest relative difference between the server and an SDK.
	truthTolerance = 0.02
	// truthSample is the least difference that counts: the profilers for Python send single samples without a stack.
	truthSample = 0.0101
	// truthMargin is the part of the queried range before and after the run.
	truthMargin = 75 * time.Second
	// startPause is the time between the starts of two services, which would otherwise compete for the cores.
	startPause = 2 * time.Second
)

// A measuredService is an entry of truth.json. Its times are those of its first and last CPU profile.
type measuredService struct {
	Service       string  `json:"service"`
	Runtime       string  `json:"runtime"`
	Situation     string  `json:"situation"`
	FromMs        int64   `json:"fromMs"`
	UntilMs       int64   `json:"untilMs"`
	KernelSeconds float64 `json:"kernelSeconds"`
	SentSeconds   float64 `json:"sentSeconds"`
}

func declareTruth(flags *flag.FlagSet) func(*bench) {
	runtimes := choiceFlag(flags, "runtimes", webRuntimes, func(r webRuntime) string { return r.name })
	chosen := choiceFlag(flags, "situations", situations, func(s situation) string { return s.name })
	length := flags.Duration("duration", 4*time.Minute, "how long each service runs")
	cores := flags.Float64("cores", 0.1, "the load of a steady service; the other situations are in proportion")
	together := countFlag(flags, "together", 3, "runtimes that run at the same time")
	cache := flags.String("cache", "", "install the applications in this `folder` (default truth in $FLAMESTORE_CACHE)")
	recording := flags.String("record", "", "save the uploads and truth.json in this `folder`")
	return func(b *bench) {
		if *length < time.Minute || !(*cores > 0) {
			abortf("-duration must be at least a minute, and -cores positive")
		}
		apps := installApps(b, *runtimes, besideSources("truth"), cmp.Or(*cache, defaultCache("truth")))
		from := b.clock.now().Add(-truthMargin).Truncate(time.Second)
		s, logs := b.newServer(b.target, from, withCompaction), b.folder()
		b.say("# %d services for %v each; %v", len(*runtimes)*len(*chosen), *length, s)

		var services []*webService
		for group := range slices.Chunk(*runtimes, *together) {
			var playing sync.WaitGroup
			for _, situation := range *chosen {
				for _, r := range group {
					w := &webService{runtime: r, situation: situation, cores: *cores, server: s, clock: b.clock,
						client: newClient(""), appDir: filepath.Join(apps, r.folder), logDir: logs, readingInterval: cpuReadingInterval}
					w.Service, w.Runtime, w.Situation = r.name+"-"+situation.name, r.name, situation.name
					services = append(services, w)
					playing.Go(func() {
						defer w.stop()
						w.report(attempt(func() { situation.play(w, b.clock.now().Add(*length)) }))
					})
					b.clock.sleep(startPause)
				}
			}
			playing.Wait()
		}
		until := b.clock.now().Add(truthMargin).Truncate(time.Second)

		slices.SortStableFunc(services, func(a, b *webService) int { return cmp.Compare(a.Runtime, b.Runtime) })
		var measured []measuredService
		for _, w := range services {
			w.measure()
			measured = append(measured, w.measuredService)
		}
		if *recording != "" {
			saveRecording(*recording, services, measured)
		}
		// The server shortens a range that ends in the future.
		sleepUntil(b.clock, until)
		reportTruth(b, measured, s.firstPageSeconds(from, until), s.costsSeconds(from, until))
	}
}

// choiceFlag declares a list of names. By default, it has all.
func choiceFlag[T any](flags *flag.FlagSet, name string, all []T, nameOf func(T) string) *[]T {
	var known []string
	for _, choice := range all {
		known = append(known, nameOf(choice))
	}
	chosen := all
	flags.Func(name, "a `list` of some of "+strings.Join(known, ",")+" (default all)", func(text string) error {
		names := strings.Split(text, ",")
		for _, name := range names {
			if !slices.Contains(known, name) {
				return fmt.Errorf("unknown name %q", name)
			}
		}
		chosen = slices.DeleteFunc(slices.Clone(all), func(choice T) bool { return !slices.Contains(names, nameOf(choice)) })
		return nil
	})
	return &chosen
}

// besideSources finds files that cannot be embedded, such as another Go module.
func besideSources(path string) string {
	_, thisFile, _, _ := runtime.Caller(0)
	return filepath.Join(filepath.Dir(thisFile), path)
}

func defaultCache(name string) string {
	return filepath.Join(cmp.Or(os.Getenv("FLAMESTORE_CACHE"), filepath.Join(must(os.UserCacheDir()), "flamestore")), name)
}

// installApps returns the folder that has the applications.
func installApps(b *bench, runtimes []webRuntime, sources, cache string) string {
	// An installation replaces its folder, so it stays out of the caller's own files.
	apps := must(filepath.Abs(filepath.Join(cache, "apps")))
	installed := map[string]bool{}
	for _, r := range runtimes {
		if !installed[r.folder] {
			b.say("installing %s", filepath.Join(apps, r.folder))
			r.installInto(apps, sources)
			installed[r.folder] = true
		}
	}
	return apps
}

// measure adds up the uploads, and the kernel's CPU time while each process was profiled.
func (w *webService) measure() {
	var kernel, sent time.Duration
	var whole timeSpan
	for _, a := range w.stopped {
		cpu, span := sentCPU(w.runtime, a.proxy.uploads, w.file(".jfr"))
		if span.from.IsZero() || len(a.readings) == 0 {
			w.report(fmt.Errorf("process %d has sent no CPU profile", a.main.pid))
			continue
		}
		sent += cpu
		kernel += a.readings.at(span.until) - a.readings.at(span.from)
		whole.include(span.from, span.until)
	}
	w.FromMs, w.UntilMs = whole.from.UnixMilli(), whole.until.UnixMilli()
	w.KernelSeconds, w.SentSeconds = float64(kernel.Milliseconds())/1e3, float64(sent)/1e9
}

func saveRecording(dir string, services []*webService, measured []measuredService) {
	check(os.MkdirAll(dir, 0o755))
	for _, w := range services {
		var uploads []recordedUpload
		for _, a := range w.stopped {
			uploads = append(uploads, a.proxy.uploads...)
		}
		writeUploads(filepath.Join(dir, w.Service+".jsonl.gz"), uploads)
	}
	check(os.WriteFile(filepath.Join(dir, "truth.json"), append(must(json.MarshalIndent(measured, "", "  ")), '\n'), 0o644))
}

// firstPageSeconds returns the CPU time of each service that the cores on the first page of the web UI stand for.
func (s *server) firstPageSeconds(from, until time.Time) map[string]float64 {
	request := must(json.Marshal(map[string]any{"profileTypeID": "cpu", "labelSelector": "{}", "groupBy": []string{"service_name"},
		"start": from.UnixMilli(), "end": until.UnixMilli()}))
	answer := must(s.client.send(s.urlOf("query-frontend")+"/querier.v1.QuerierService/SelectQuantities", typeJSON, request))
	var page struct {
		Groups []struct {
			Labels  []struct{ Value string }
			Summary struct{ RangeMean, RangeSeconds float64 }
		}
	}
	check(json.Unmarshal(must(answer.body()), &page))
	seconds := map[string]float64{}
	for _, group := range page.Groups {
		for _, label := range group.Labels {
			seconds[label.Value] += group.Summary.RangeMean / 1e9 * group.Summary.RangeSeconds
		}
	}
	return seconds
}

// costsSeconds returns the same for the cores in Costs.
func (s *server) costsSeconds(from, until time.Time) map[string]float64 {
	var report costReport
	check(s.ask(query{method: costs, groupBy: "service", start: from, end: until}).unmarshal(&report))
	seconds := map[string]float64{}
	for _, row := range report.Rows {
		seconds[row.Name] += row.Total * report.Seconds
	}
	return seconds
}

func reportTruth(b *bench, measured []measuredService, firstPage, costs map[string]float64) {
	b.say("\n%s", tableHead("CPU seconds", "kernel", "sent", "to kernel", "first page", "to sent", "Costs", "to sent"))
	for _, m := range measured {
		cells := slices.Concat([]string{m.Service, fmt.Sprintf("%.2f", m.KernelSeconds)}, withDeviation(m.SentSeconds, m.KernelSeconds),
			withDeviation(firstPage[m.Service], m.SentSeconds), withDeviation(costs[m.Service], m.SentSeconds))
		b.say("%s", tableRow(cells...))
	}
	for _, m := range measured {
		compare := func(view string, got float64) {
			if math.Abs(got-m.SentSeconds) > max(truthSample, truthTolerance*m.SentSeconds) {
				b.fail("WRONG %s, %s: got %.3f s, want %.3f s", m.Service, view, got, m.SentSeconds)
			}
		}
		compare("first page", firstPage[m.Service])
		compare("Costs", costs[m.Service])
	}
}

// withDeviation returns two cells.
func withDeviation(seconds, reference float64) []string {
	if reference == 0 {
		return []string{fmt.Sprintf("%.2f", seconds), "-"}
	}
	return []string{fmt.Sprintf("%.2f", seconds), fmt.Sprintf("%+.1f %%", 100*(seconds/reference-1))}
}
