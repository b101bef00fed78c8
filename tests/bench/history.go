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

// comparedDays is the time by which the page Costs looks back.
const comparedDays = 7

// A history has weeks of a real fleet. It is stored beside its buckets.
type history struct {
	Days      int
	End       time.Time
	Function  string
	Originals []*original
	// Groups has a copy of an original for each shard, in the order of their services.
	Groups []group
	// The reports are those of the two stages. A stage without one is not done.
	BlocksReport, SummariesReport []string
	BlockBytes                    float64 // of a day
	// WideServices is the -wide of the copied summaries, or 0 if there are none.
	WideServices int
}

// An original is a day of the services that are pushed together.
type original struct {
	realDay
	Pushed []pushedCPU
}

type pushedCPU struct {
	Service, Slot   uint64
	TimeMS          int64
	CPU, InFunction int64
}

type group struct {
	Original     int
	FirstService uint64
}

func declareHistory(flags *flag.FlagSet) func(*bench) {
	services := countFlag(flags, "services", 24, "busy services, rounded up to a multiple of 3; each twelve get an idle service and a job")
	days := countFlag(flags, "days", 30, "length of the longest query; the data has 8 days more")
	every := flags.Duration("every", usualInterval, "time between two profiles of a pod")
	hours := countFlag(flags, "pushed-hours", 2, "hours that are pushed before the deploy, and after it")
	summarise := flags.Bool("summarise", false, "replace the summaries in -dir with those of this binary")
	length := flags.Duration("range", 0, "length of the queries, instead of -days")
	only := flags.String("only", "", "ask only the queries whose name matches this `pattern`")
	oneByOne := flags.Bool("v", false, "send the requests of a page one after another, and print each")
	trace := flags.Bool("trace", false, "print each round trip")
	wide := flags.Int("wide", 0, "copy the summaries to this many busy services, and ask only what they answer")
	return func(b *bench) {
		checkRealFleet(b, *every, *hours)
		if *days > 100 || max(*services, *wide) > 5000 {
			abortf("-days must be at most 100, and -services and -wide at most 5000")
		}
		options := coldOptions{only: must(regexp.Compile(*only)), oneByOne: *oneByOne, trace: *trace}
		h := &history{Days: *days, End: b.dataEnd()}
		if saved, err := os.ReadFile(filepath.Join(b.dir, "history.json")); b.dir != "" && err == nil {
			h = &history{}
			check(json.Unmarshal(saved, h))
			if len(h.Groups) == 0 {
				abortf("%s has the data of an earlier benchmark", b.dir)
			}
			b.root = must(filepath.Abs(b.dir))
		}
		if *length < 0 || *length > time.Duration(h.Days)*day || *length%time.Hour != 0 {
			abortf("-range must be whole hours, and at most the %d days of the data", h.Days)
		}
		s := historyServer(b, "history")
		b.say("# %v", s)
		if h.BlocksReport == nil {
			h.plan(*services, realDay{Start: h.End.Add(-day), Every: *every, PushedHours: *hours})
			h.makeBlocks(s)
			h.save(b)
		} else {
			b.say("%s", strings.Join(h.BlocksReport, "\n"))
		}
		if h.SummariesReport == nil || *summarise {
			h.SummariesReport = nil
			h.WideServices = 0
			h.save(b)
			h.makeSummaries(s)
			h.save(b)
		} else {
			b.say("%s", strings.Join(h.SummariesReport, "\n"))
		}
		asked := cmp.Or(*length, time.Duration(h.Days)*day)
		if *wide > 0 {
			h.askWide(s, *wide, asked, options)
		} else {
			h.askAll(s, asked, options)
		}
	}
}

func checkRealFleet(b *bench, every time.Duration, pushedHours int) {
	if b.url != "" || b.s3 {
		abortf("this scenario restarts the server and copies its bucket, so it takes neither -url nor -s3")
	}
	if every < time.Second || every > 10*time.Minute || time.Hour%every != 0 || deployHour%pushedHours != 0 {
		abortf("-every must divide an hour, and be from 1s to 10m; -pushed-hours must divide %d", deployHour)
	}
}

// realServer returns a stopped server with the memory that is recommended for a large fleet.
func realServer(b *bench, t target, dir string) *server {
	s := &server{target: t, bench: b}
	s.memoryBytes = cmp.Or(s.memoryBytes, 4<<30)
	s.flags = slices.Concat([]string{"-retention-period=400d", "-querier.timeout=10m", "-regressions.enabled=false"}, s.flags)
	check(os.MkdirAll(dir, 0o755))
	s.useFolder(dir)
	s.client.http.Timeout = 11 * time.Minute
	return s
}

func historyServer(b *bench, name string) *server {
	return realServer(b, b.target, filepath.Join(b.rootFolder(), name))
}

// emptyServer removes what an earlier use of the name has left.
func emptyServer(b *bench, name string) *server {
	check(os.RemoveAll(historyServer(b, name).dir))
	return historyServer(b, name)
}

func (h *history) save(b *bench) {
	check(os.WriteFile(filepath.Join(b.root, "history.json"), must(json.Marshal(h)), 0o644))
}

// plan has three busy services in a group, and an idle one and a job after every fourth such group.
func (h *history) plan(busyServices int, base realDay) {
	const ofBusy, ofQuiet = 0, 1
	for _, roles := range [][]role{ofBusy: {busy, busy, busy}, ofQuiet: {idle, job}} {
		base.Roles = roles
		h.Originals = append(h.Originals, &original{realDay: base})
	}
	var next uint64
	add := func(original int) {
		h.Groups = append(h.Groups, group{original, next})
		next += uint64(len(h.Originals[original].Roles))
	}
	for n := 0; n*len(h.Originals[ofBusy].Roles) < busyServices; n++ {
		add(ofBusy)
		if n%4 == 0 {
			add(ofQuiet)
		}
	}
}

// A copiedService is a copy of a service of an original.
type copiedService struct {
	number   uint64
	role     role
	original *original
	source   uint64 // its number in the original
}

func (h *history) services() (all []copiedService) {
	for _, g := range h.Groups {
		original := h.Originals[g.Original]
		for i, role := range original.Roles {
			all = append(all, copiedService{number: g.FirstService + uint64(i), role: role, original: original, source: uint64(i)})
		}
	}
	return all
}

func (h *history) count(r role) int {
	return len(slices.DeleteFunc(h.services(), func(m copiedService) bool { return m.role != r }))
}

// storedDays includes those of a comparison, and the one in which the queries end.
func (h *history) storedDays() int { return h.Days + comparedDays + 1 }

func (h *history) String() string {
	return fmt.Sprintf("%d busy services, %d idle ones and %d jobs; %d days", h.count(busy), h.count(idle), h.count(job), h.storedDays())
}
