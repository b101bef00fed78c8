package main

import (
	"cmp"
	"flag"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"time"
)

// storedName is that of the server whose bucket has the data. Questions get a copy of it.
const storedName = "stored"

// An asker measures questions, each after a start of its own.
type asker struct {
	fleet  *askedFleet
	server *server
	bucket *countingS3
	// oneByOne sends the requests one after another, and prints each.
	oneByOne bool
}

func declareQuestions(flags *flag.FlagSet) func(*bench) {
	pods := countFlag(flags, "pods", 2, "pods of the large service")
	services := countFlag(flags, "services", 0, "services, instead of five for each pod")
	endpoints := countFlag(flags, "endpoints", 20, "span names of the large service")
	events := countFlag(flags, "samples", 1000, "samples in each of its profiles")
	only := flags.String("only", "", "ask only the questions whose name matches this `pattern`")
	delay := flags.Bool("delay", false, "really delay the answers of the bucket, and print the times of the clock instead of rounds")
	oneByOne := flags.Bool("v", false, "send the requests of a question one after another, and print each")
	trace := flags.Bool("trace", false, "print each round trip")
	return func(b *bench) {
		if b.url != "" || b.s3 {
			abortf("this scenario restarts the server and has its own S3 server, so it takes neither -url nor -s3")
		}
		if *events < 10*eventsOfSpan {
			abortf("-samples must be at least %d, so that a profile has a span", 10*eventsOfSpan)
		}
		selected := must(regexp.Compile(*only))
		if b.dir != "" {
			check(os.MkdirAll(b.dir, 0o755))
			b.root = must(filepath.Abs(b.dir))
		}
		b.flags = slices.Concat([]string{alwaysSummarise, "-pyroscopedb.retention-policy-disable=true",
			"-distributor.push.timeout=1m", "-server.graceful-shutdown-timeout=10m"}, b.flags)
		// Today is a day whose first hours have passed.
		f := &askedFleet{Pods: uint64(*pods), Services: uint64(cmp.Or(*services, 5**pods)), Endpoints: uint64(*endpoints), Events: *events,
			Seed: b.seed, Yesterday: b.clock.now().Add(-day - 4*time.Hour).Truncate(day)}
		f.open(b)
		span, traceID := f.sought()
		b.say("# %d pods, %d services; now is %d; span %s, trace %s; %s", f.Pods, f.Services, f.now().UnixMilli(), spanID(span), traceID, b.binary)

		s := historyServer(b, "asked")
		a := &asker{fleet: f, server: s, bucket: &countingS3{dir: s.bucketDir(), clock: b.clock}, oneByOne: *oneByOne}
		a.bucket.delays.Store(*delay)
		if *trace {
			a.bucket.onRound = b.printRound
		}
		a.bucket.serve(s)
		if results := a.askAll(selected); !*delay && !*oneByOne {
			checkTargets(b, results)
		}
	}
}

func (a *asker) askAll(only *regexp.Regexp) map[string]expense {
	a.server.bench.say("\n%s", tableHead("cold question", "CPU s", "MB", "requests", "rounds", "MiB", "wait s: main", "all", "again", "MB of the largest files"))
	results := map[string]expense{}
	for _, q := range slices.Concat(a.fleet.uiQuestions(), a.fleet.grafanaQuestions()) {
		if only.MatchString(q.name) {
			results[q.name] = a.ask(q)
		}
	}
	return results
}

// ask prints the row of a question, and returns its cold expense.
func (a *asker) ask(q question) expense {
	a.startCold(q.inHead)
	all, main := a.play(q)
	again := "-"
	if !a.oneByOne && a.bucket.onRound == nil {
		earlier, _ := a.play(q.minuteEarlier())
		again = a.wait(earlier)
	}
	a.server.stop(syscall.SIGKILL)
	a.print(q.name, all, a.wait(main), again)
	return all
}

// startCold gives each start the same objects and an empty disk, whatever the one before has written.
func (a *asker) startCold(servicesInHead uint64) {
	s, f := a.server, a.fleet
	for _, entry := range must(os.ReadDir(s.dir)) {
		if entry.IsDir() { // the logs stay
			check(os.RemoveAll(filepath.Join(s.dir, entry.Name())))
		}
	}
	linkFiles(historyServer(s.bench, storedName).bucketDir(), s.bucketDir())
	s.start(withoutCompaction)
	f.push(s, servicesInHead, f.now().Add(-inHead), f.now())
	s.settle()
}

// play returns the expense of a question, and its part until the main content has come. Without any, both are the same.
func (a *asker) play(q question) (all, main expense) {
	if a.oneByOne {
		q.requests = oneByOne(q.requests)
	}
	all, replies := a.server.measurePage(a.bucket, q.requests)
	main = all
	for _, r := range replies {
		name := cmp.Or(r.query.name, string(r.query.method))
		if r.query.IsMain && r.query.AfterMain == 0 {
			main = r.soFar
		}
		if a.oneByOne && r.added.isNotable() {
			a.print("- "+name, r.added, "-", "-")
		}
		if err := a.fleet.verify(r.reply); err != nil {
			a.server.bench.fail("WRONG %s, %s: %v", q.name, name, err)
		}
	}
	return all, main
}

func (a *asker) wait(e expense) string {
	if a.bucket.delays.Load() {
		return figure(e.wallMS / 1e3)
	}
	return figure(e.waitMS() / 1e3)
}

func (a *asker) print(name string, e expense, mainWait, againWait string) {
	rounds := fmt.Sprint(e.rounds)
	if a.bucket.delays.Load() {
		rounds = "-"
	}
	a.server.bench.say("%s", tableRow(name, figure(e.cpuMS/1e3), figure(float64(e.bytes)/1e6), fmt.Sprint(e.requests), rounds,
		figure(e.peakMiB), mainWait, a.wait(e), againWait, largestFiles(e.bytesByFile)))
}

func (b *bench) printRound(number int, r *heldRound) {
	b.say("round %d: the largest answer has %s MB; requests: %v", number, figure(float64(r.largestBytes)/1e6), r.requestsByFile)
}

func largestFiles(bytes map[string]int64) string {
	files := slices.Sorted(maps.Keys(bytes))
	slices.SortStableFunc(files, func(a, b string) int { return cmp.Compare(bytes[b], bytes[a]) })
	var texts []string
	for _, file := range files[:min(len(files), 3)] {
		texts = append(texts, fmt.Sprintf("%s %.1f", file, float64(bytes[file])/1e6))
	}
	return strings.Join(texts, ", ")
}
