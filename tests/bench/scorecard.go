package main

import (
	"cmp"
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"
)

// A replay has slots of the length of a phase.
const (
	stagedPhase    = 10 * time.Minute
	usualEventSlot = 3
)

// A stagedEvent is an entry of truth.json. The README of the recordings explains the fields.
type stagedEvent struct {
	Name, Type, Endpoint string
	IsJob                bool
	Causes               map[string]string
	MinChangePercent     float64
	Checks               []string
	Only, Unconfirmed    []string
	Pods                 []replayedPods
	EventAt              int
	HasEnded             bool
	Label                *findingLabel
	Creep                *creep
}

type findingLabel struct{ Name, Value string }

func (e stagedEvent) eventSlot() int { return cmp.Or(e.EventAt, usualEventSlot) }

func (e stagedEvent) slots() (count int) {
	if e.Creep != nil {
		return e.Creep.Versions * e.Creep.VersionSlots
	}
	for _, pods := range e.Pods {
		count = max(count, pods.At+len(pods.Phases))
	}
	return count
}

func (e stagedEvent) isIncident() bool { return len(e.Causes) > 0 }

func (e stagedEvent) isStagedIn(runtime string) bool {
	if e.isIncident() && e.Causes[runtime] == "" || e.Only != nil && !slices.Contains(e.Only, runtime) {
		return false
	}
	return !slices.Contains(e.Unconfirmed, runtime)
}

type replayedPods struct {
	Recordings []string
	Phases     []int
	At         int
	Version    string
}

// stagedRecordings keeps each file that it has read.
type stagedRecordings struct {
	dir     string
	events  []stagedEvent
	pods    map[string]measuredPod
	uploads map[string][]recordedUpload
	// withRequests makes a replay send the client's counts too.
	withRequests bool
}

func openStagedRecordings(dir string) *stagedRecordings {
	r := &stagedRecordings{dir: dir, uploads: map[string][]recordedUpload{}}
	check(json.Unmarshal(must(os.ReadFile(filepath.Join(dir, "truth.json"))), &r.events))
	check(json.Unmarshal(must(os.ReadFile(filepath.Join(dir, "pods.json"))), &r.pods))
	return r
}

func (r *stagedRecordings) uploadsOf(name string) []recordedUpload {
	if r.uploads[name] == nil {
		r.uploads[name] = unpackUploads(filepath.Join(r.dir, name+".jsonl.xz"))
	}
	return r.uploads[name]
}

// cut returns the uploads of phases of a pod, moved so that they follow each other from the given time.
// An upload belongs to the phase that has most of its interval.
func (r *stagedRecordings) cut(name string, phases []int, begin time.Time) (uploads []recordedUpload) {
	start := time.UnixMilli(r.pods[name].StartMs)
	byPhase := map[int][]recordedUpload{}
	for _, u := range r.uploadsOf(name) {
		phase := min(int((u.end().Sub(start)-stagedUploadInterval/2)/stagedPhase), len(r.pods[name].Phases)-1)
		byPhase[phase] = append(byPhase[phase], u)
	}
	for i, phase := range phases {
		for _, u := range byPhase[phase] {
			uploads = append(uploads, u.shifted(begin.Sub(start)+time.Duration(i-phase)*stagedPhase))
		}
	}
	return uploads
}

func (r *stagedRecordings) replay(t trial) {
	if t.Creep != nil {
		t.Creep.push(t, newMinuteStock(r, t.runtime))
	}
	count := 0
	for _, pods := range t.Pods {
		for _, recording := range pods.Recordings {
			count++
			name, pod := t.runtime+"-"+recording, fmt.Sprint("shop-", count)
			for _, u := range r.cut(name, pods.Phases, t.slot(pods.At)) {
				u = u.relabelled(t.service(), pod, pods.Version)
				must(t.server.send("distributor", u.Path, u.Headers["Content-Type"], u.Body))
			}
			for i, number := range pods.Phases {
				if phase := r.pods[name].Phases[number]; r.withRequests && len(phase.Requests) > 0 {
					pushRequests(t, pod, pods.Version, phase, t.slot(pods.At+i))
				}
			}
		}
	}
}

// measuredEffect describes the event by the figures of the kernel and of the client.
func (r *stagedRecordings) measuredEffect(t trial) string {
	if t.Creep != nil {
		return "drawn"
	}
	_, path, _ := strings.Cut(t.Endpoint, " ")
	cpu, resident, latency, requests := map[int]float64{}, map[int]float64{}, map[int]float64{}, map[int]float64{}
	for _, pods := range t.Pods {
		for _, recording := range pods.Recordings {
			for i, number := range pods.Phases {
				phase := r.pods[t.runtime+"-"+recording].Phases[number]
				cpu[pods.At+i] += float64(phase.KernelMs) / 1e3
				resident[pods.At+i] += float64(phase.ResidentMiB)
				latency[pods.At+i] += float64(phase.LatencyUs[path]) / 1e3
				requests[pods.At+i] += float64(phase.Requests[path])
			}
		}
	}
	before, after := t.eventSlot()-1, t.eventSlot()
	switch t.Type {
	case "cpu":
		return fmt.Sprintf("CPU %.1f → %.1f s", cpu[before], cpu[after])
	case "inuse_space", "goroutine":
		return fmt.Sprintf("resident %.0f → %.0f MiB", resident[before], resident[after])
	default:
		return fmt.Sprintf("latency %.0f → %.0f ms", latency[before]/requests[before], latency[after]/requests[after])
	}
}

func declareScorecard(flags *flag.FlagSet) func(*bench) {
	flamectl := flags.String("flamectl", "", "the `program` that runs the gates (default flamectl beside -binary)")
	dir := flags.String("recordings", besideSources("../recordings/scorecard"), "the `folder` of the recordings and their truth")
	only := flags.String("only", "", "judge only the services whose name matches this `pattern`, such as go-|leak")
	asJSON := flags.Bool("json", false, "print the findings of a service as JSON if they are wrong")
	withRequests := flags.Bool("requests", false, "also send the client's counts of requests")
	return func(b *bench) {
		selected := must(regexp.Compile(*only))
		recordings := openStagedRecordings(*dir)
		recordings.withRequests = *withRequests
		end := b.dataEnd(b.target).Add(-stagedPhase)
		originOf := func(e stagedEvent) time.Time { return end.Add(-time.Duration(e.slots()) * stagedPhase) }
		longest := slices.MaxFunc(recordings.events, func(a, b stagedEvent) int { return a.slots() - b.slots() })
		s := b.newServer(b.target, originOf(longest), withoutCompaction)
		program := cmp.Or(*flamectl, filepath.Join(filepath.Dir(b.binary), "flamectl"))
		head := []string{"service", "measured"}
		for _, j := range judges {
			head = append(head, j.name)
		}
		b.say("%s", tableHead(head...))

		var results []trialResult
		for _, event := range recordings.events {
			for _, r := range stagedRuntimes() {
				t := trial{stagedEvent: event, runtime: r.name, origin: originOf(event), server: s, flamectl: program, printsFindings: *asJSON}
				if !selected.MatchString(t.service()) || !event.isStagedIn(r.name) {
					continue
				}
				recordings.replay(t)
				result := t.judge()
				results = append(results, result)
				b.say("%s", tableRow(append([]string{t.service(), recordings.measuredEffect(t)}, result.cells()...)...))
			}
		}
		results = append(results, judgeDeployments(s, besideSources("../recordings"), selected, end)...)
		if len(results) == 0 {
			abortf("no service matches %q", *only)
		}
		reportScore(b, results)
	}
}
