package main

import (
	"flag"
	"fmt"
	"math"
	"slices"
	"time"
)

const (
	// recentLength is about the time of which a round reads the timeline of each service.
	recentLength = 30 * time.Minute
	// historyLength is the time that a full analysis reads.
	historyLength = 29 * time.Hour
	// treeWindow is the time of the one tree that the screen reads of a service, and the time between two of them.
	treeWindow   = 15 * time.Minute
	steadyRounds = int(treeWindow / evaluationInterval)
	// deployAge is enough for the first comparison of a new version.
	deployAge = 7 * time.Minute
	// watchedTypes are CPU time, allocations, memory in use, goroutines and blocking.
	watchedTypes = 5
	// targetPercent is the most CPU that the steady evaluation should need, in relation to the pushes.
	targetPercent = 15
)

// rateTypes are the watched types of which the screen reads trees.
var rateTypes = []string{cpuProfileType, "memory:alloc_space:bytes:space:bytes", "block:delay:nanoseconds:contentions:count"}

// An evaluation measures the search for regressions against the pushes of the same fleet.
type evaluation struct {
	*releases
	server *server
	flags  []string  // the user's flags for the server
	begin  time.Time // of the profiles of all services; only the deep ones have older ones
	// withHistory is the number of deep services whose older profiles are stored.
	withHistory int
	// pushMS is the CPU of one push, and analysisMS that of the full analysis of one service.
	pushMS, analysisMS float64
}

func declareRegressions(flags *flag.FlagSet) func(*bench) {
	services := countFlag(flags, "services", 300, "services")
	pods := countFlag(flags, "pods", 1, "pods of a service")
	deep := countFlag(flags, "deep", 3, "services that have a history of 29 hours, and get slower in a deploy")
	every := flags.Duration("every", usualInterval, "time between two profiles of a pod in that history")
	interval := flags.Duration("interval", 10*time.Second, "time between two quick rounds")
	steps := stepsFlag(flags, steps{"analysis", "export", "quick", "real-time"}, steps{"analysis", "export", "quick"})
	return func(b *bench) {
		switch {
		case b.url != "":
			abortf("this scenario restarts the server, so it needs -binary")
		case *deep > *services || *every < time.Second || time.Hour%*every != 0 || *interval < 2*time.Second:
			abortf("-deep must be at most -services, -every must divide an hour, and -interval must be at least 2s")
		case steps.has("quick") && steps.has("real-time"):
			abortf("quick and real-time exclude each other")
		}
		e := &evaluation{releases: newRealReleases(b, *services, *pods, *deep), flags: b.flags, analysisMS: math.NaN()}
		e.begin = b.clock.now().Add(-recentLength).Truncate(e.interval)
		target := b.target
		target.flags = append(slices.Clone(e.flags), "-regressions.enabled=false")
		e.server = b.newServer(target, e.begin.Add(-historyLength), withoutCompaction)
		b.say("# %d services, %d pods each; %s", *services, *pods, b.binary)
		if steps.has("analysis") || steps.has("export") {
			e.storeHistory(*deep, *every)
		}
		if steps.has("analysis") {
			e.analyse(*deep)
		}
		if steps.has("export") {
			e.export()
		}
		if steps.has("quick") {
			e.quick(*interval)
		}
		if steps.has("real-time") {
			e.realTime()
		}
	}
}

// storeRecent pushes all services into blocks as long as those of a running server, and returns their end.
func (e *evaluation) storeRecent() time.Time {
	s, end := e.server, e.begin.Add(recentLength)
	before := s.ledger.totals().profiles
	pushes := e.store(s, e.podsAt(0), e.begin, end, e.interval, treeWindow)
	profiles := s.ledger.totals().profiles - before
	e.pushMS = pushes.cpuMS / float64(profiles)
	s.bench.say("push: %d profiles, %s ms CPU each with flushes", profiles, figure(e.pushMS))
	return end
}

// quick runs rounds at a short interval. They read nearly the same timelines as at the default one, but no trees,
// which are therefore measured as queries.
func (e *evaluation) quick(interval time.Duration) {
	s, from := e.server, e.storeRecent()
	// The window of a tree has heads, and a part of a block that nothing has read yet.
	until := s.bench.clock.now().Truncate(e.interval)
	e.push(s, e.podsAt(0), from, until, e.interval)
	end, trees := from.Add(min(until.Sub(from), treeWindow/2)-e.interval), cost{}
	for service := range uint64(e.services) {
		for _, profileType := range rateTypes {
			q := query{name: "tree", method: flameGraph, service: serviceName(service), profileType: profileType,
				start: end.Add(-treeWindow), end: end, maxNodes: 16}
			var tree reply
			trees = trees.plus(s.measure(func() { tree = s.ask(q) }))
			if profileType == cpuProfileType {
				s.verify(tree)
			} else if must(tree.decode()).figure == 0 {
				s.bench.fail("WRONG %s has no tree of %s", q.service, profileType)
			}
		}
	}

	rounds := e.startRounds(interval, until, "-regressions.evaluation-interval="+interval.String())
	first := rounds.catchUp()[0]
	steadyMS := rounds.steady()
	deployed := max(e.services/10, int(e.slowServices))
	e.push(s, e.podsOf(deployed, 1), rounds.tick.Add(-deployAge), rounds.tick, e.interval)
	withDeploys := rounds.next()
	e.checkFindings(s.bench, s.findings())

	e.summary([]share{{"timelines: the mean of three rounds", steadyMS},
		{"trees: a third of one for each service and rate", trees.cpuMS / float64(steadyRounds)}},
		share{fmt.Sprintf("a round with %d deploys and %d analyses", deployed, withDeploys.analyses), withDeploys.cpuMS},
		share{fmt.Sprintf("the first round after a start, with %d analyses", first.analyses), first.cpuMS})
}

// realTime runs rounds at the default interval. One of the steady ones reads the trees.
func (e *evaluation) realTime() {
	rounds := e.startRounds(evaluationInterval, e.storeRecent())
	var first []share
	for i, r := range rounds.catchUp() {
		first = append(first, share{fmt.Sprintf("round %d after a start, with %d analyses", i+1, r.analyses), r.cpuMS})
	}
	steadyMS := rounds.steady()
	e.server.bench.say("live pushes, with all other work between the rounds: %s ms CPU each", figure(rounds.pushes.cpuMS/float64(rounds.profiles)))
	e.summary([]share{{"timelines and trees: the mean of the steady rounds", steadyMS}}, first...)
}

// A share is CPU that the evaluation needs in one default interval.
type share struct {
	name  string
	cpuMS float64
}

// summary adds the daily analyses to the steady parts, because they begin only half a day after a start.
func (e *evaluation) summary(steady []share, others ...share) {
	b := e.server.bench
	profiles := e.services * e.pods * len(e.kinds()) * int(evaluationInterval/e.interval)
	pushes := share{fmt.Sprintf("%d pushes", profiles), float64(profiles) * e.pushMS}
	if !math.IsNaN(e.analysisMS) {
		perRound := float64(e.services) * float64(evaluationInterval) / float64(day)
		steady = append(steady, share{"the daily analysis of each service", perRound * e.analysisMS})
	}
	sum := share{name: "steady evaluation: the sum"}
	for _, part := range steady {
		sum.cpuMS += part.cpuMS
	}
	b.say("\n%s", tableHead(fmt.Sprint("work in ", evaluationInterval), "CPU ms", "% of the pushes"))
	for _, row := range slices.Concat([]share{pushes}, steady, []share{sum}, others) {
		b.say("%s", tableRow(row.name, figure(row.cpuMS), figure(100*row.cpuMS/pushes.cpuMS)))
	}
	b.say("\nthe steady evaluation needs %s %% of the CPU of the pushes; the target is at most %d %%", figure(100*sum.cpuMS/pushes.cpuMS), targetPercent)
}
