package main

import (
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"time"
)

const (
	// faultsHistory is stored in blocks before the run.
	faultsHistory = time.Hour
	afterReturn   = 5 * time.Second
	slowPush      = 15 * time.Second
	// The longer limit applies if more than a minute is unflushed.
	slowQuery            = 10 * time.Second
	slowQueryOfLargeHead = 25 * time.Second
)

var (
	// Ingesters are first, because the heads have grown by the later steps.
	faultRoles = steps{"ingester", "distributor", "querier", "query-frontend", "store-gateway", "compactor"}
	faultKinds = steps{"kill", "pause", "cut"}
	// idleSteps take away something that no request of a short run uses.
	idleSteps = steps{"cut distributor", "pause compactor", "cut compactor"}
)

// faults gives one fault after the other to a cluster under load.
type faults struct {
	server   *server
	traffic  *traffic
	short    bool
	faultFor time.Duration
	maxQuery time.Duration
	cutState linkState

	prometheus  *prometheus // nil if alerts are not checked
	isThrottled atomic.Bool
}

func declareFaults(flags *flag.FlagSet) func(*bench) {
	services := countFlag(flags, "services", 100, "services")
	pods := countFlag(flags, "pods", 3, "pods of a service")
	unflushed := flags.Duration("unflushed", time.Minute, "the pushes of this time are in the heads before the first fault")
	realTime := flags.Bool("real-time", false, "take -unflushed for these pushes, so that the WAL archive has all its objects")
	roles := listFlag(flags, "roles", "role", "the `roles` that get faults", faultRoles, faultRoles)
	kinds := listFlag(flags, "faults", "fault", "the `faults` of each role", faultKinds, faultKinds)
	alerts := listFlag(flags, "alerts", "step", "the `steps` that check alerts, which require Prometheus", alertSteps, alertSteps)
	rules := flags.String("rules", "deploy/prometheus/rules/health.yaml", "the `file` with the alert rules")
	faultFor := flags.Duration("fault-for", 15*time.Second, "how long a fault lasts")
	resets := flags.Bool("reset", false, "a cut resets the connections to the bucket, instead of letting them hang")
	short := flags.Bool("short", false, "the form for CI: a tiny fleet, faults that last a few requests, and no check of times")
	overloadMode := flags.String("overload", "first", "`when` the overload run takes place: first (unless -short), only or none")
	cores := flags.Float64("ingester-cores", 0.1, "the CPU quota of each ingester in the overload run")
	return func(b *bench) {
		if b.url != "" || b.ingesters > 0 || *unflushed < usualInterval {
			abortf("this scenario starts its own cluster, so it takes neither -url nor -ingesters; -unflushed must be at least 15s")
		}
		if !slices.Contains([]string{"first", "only", "none"}, *overloadMode) || *cores < 0.01 || *cores > 1 {
			abortf("-overload must be first, only or none, and -ingester-cores from 0.01 to 1")
		}
		if *overloadMode == "only" {
			check(runOverload(b, *cores))
			return
		}
		if *overloadMode == "first" && !*short {
			if err := runOverload(b, *cores); err != nil {
				b.say("skipped, because %v: the overload run", err)
			}
		}
		f := &faults{short: *short, faultFor: *faultFor, cutState: linkSilent}
		if *resets {
			f.cutState = linkResetting
		}
		shape, poolSize := shapes(1, false)["wide"], releasePool
		shape.services, shape.pods = *services, *pods
		if f.short {
			shape.services, shape.pods, shape.events, poolSize = 4, 1, 5, 8
			*unflushed = usualInterval
		}
		f.maxQuery = slowQuery
		if *unflushed > time.Minute {
			f.maxQuery = slowQueryOfLargeHead
		}
		fleet := newSteady(shape, newPool(shape, capturedPrograms(openCorpus(b.corpus)), poolSize, b.seed), 0)
		since := b.clock.now().Add(-*unflushed - faultsHistory).Truncate(time.Minute)
		if !alerts.has("none") {
			f.prometheus = b.startPrometheus(*rules)
		}
		f.server = startRedundant(b, fleet, since, &f.isThrottled)
		f.traffic = newTraffic(f.server, fleet, since, rand.New(rand.NewPCG(b.seed, 0)))
		f.traffic.warmUp(*unflushed, *realTime)
		b.say("# %d services, %d pods each, %v unflushed; %v", shape.services, shape.pods, *unflushed, f.server)
		f.run(*roles, *kinds, *alerts)
	}
}

// startRedundant returns a cluster whose bucket has the history. One process writes that, because it restarts faster.
func startRedundant(b *bench, fleet *steady, since time.Time, isThrottled *atomic.Bool) *server {
	target := b.target
	target.s3 = true
	s := b.newServer(target, since, withoutCompaction)
	history := &releases{shape: fleet.shape, usual: fleet.pool}
	history.store(s, fleet.podsAt(0), since, since.Add(faultsHistory), 5*time.Minute, faultsHistory/4)
	s.stop(syscall.SIGTERM)

	s.redundant, s.ingesters = true, 3
	s.s3Address = b.startThrottlingProxy(s.s3Address, isThrottled)
	// The caches would soon have all of this small history, and a reader would then not notice that it is cut off.
	s.flags = append([]string{"-ingester.log-copy=sync", "-querier.block-cache-bytes=1"}, s.flags...)
	s.start(withCompaction)
	s.awaitWhole()
	return s
}

func (f *faults) run(roles, kinds, alerts steps) {
	s, b := f.server, f.server.bench
	ctx, stopBalancers := context.WithCancel(context.Background())
	defer stopBalancers()
	s.balancers = map[string]*balancer{}
	for _, role := range []string{"distributor", "query-frontend"} {
		pair := s.processesOf(role)
		s.balancers[role] = newBalancer(ctx, s.client, b.clock, pair[0].url, pair[1].url)
	}
	if f.prometheus != nil {
		f.prometheus.scrape(s.processes)
	}

	rows := []string{tableHead("step", "unflushed profiles", "s", "pushes", "slowest push ms", "queries", "slowest query ms", "retries", "failures")}
	for _, role := range faultRoles {
		if roles.has(role) {
			rows = append(rows, f.stepsOf(role, kinds)...)
		}
	}
	b.say("\n%s", strings.Join(rows, "\n"))

	if !f.short {
		s.restartIngesters()
		s.awaitWhole()
		f.report("after the flush", f.traffic.checkTotals())
	}
	if f.prometheus != nil {
		f.checkAlerts(alerts)
	}
}

// stepsOf returns the rows of the table for a role.
func (f *faults) stepsOf(role string, kinds steps) (rows []string) {
	s, victim := f.server, ""
	for _, kind := range faultKinds {
		if !kinds.has(kind) || f.short && idleSteps.has(kind+" "+role) {
			continue
		}
		// A takeover empties an ingester. Other processes keep their work, but their CPU time starts again after a kill.
		if victim == "" || role == "ingester" {
			victim = s.busiest(role).name
		}
		rows = append(rows, f.step(kind, s.processesOf(victim)[0]))
	}
	return rows
}

// step returns its row of the table.
func (f *faults) step(kind string, victim *process) string {
	s, clock := f.server, f.server.bench.clock
	name, unflushed := kind+" "+victim.name, s.metrics().sum(headProfiles)
	s.bench.say("%s", name)
	before, retries, begin := s.ledger.totals(), s.retries(), clock.now()

	var alertProblems []problem
	stop := f.traffic.start()
	f.traffic.awaitRequests(2, 1) // so that the fault meets requests in flight
	end := s.inflict(kind, victim, f.cutState)
	f.endure(f.faultFor)
	if f.prometheus != nil && kind != "cut" {
		alertProblems = f.prometheus.awaitAlert("FlamestoreDown", victim.name)
	}
	end()
	s.awaitWhole()
	f.endure(afterReturn)
	if f.prometheus != nil {
		alertProblems = append(alertProblems, f.prometheus.awaitQuiet()...)
	}
	asked := stop()

	after := s.ledger.totals()
	pushes := after.latencies[len(before.latencies):]
	queries, problems := checkAnswers(asked, s.ledger.records())
	problems = slices.Concat(problems, failedPushes(before, after), alertProblems)
	if !f.short {
		problems = slices.Concat(problems, tooSlow("pushes", pushes, slowPush), tooSlow("queries", queries, f.maxQuery))
	}
	problems = append(problems, f.traffic.checkTotals()...)
	f.report(name, problems)
	return tableRow(name, figure(unflushed), figure(clock.now().Sub(begin).Seconds()), fmt.Sprint(len(pushes)), figure(quantile(pushes, 1)),
		fmt.Sprint(len(queries)), figure(quantile(queries, 1)), fmt.Sprint(s.retries()-retries), fmt.Sprint(len(problems)))
}

func (f *faults) endure(duration time.Duration) {
	if f.short {
		f.traffic.awaitRequests(fewProbes, fewQueries)
	} else {
		f.server.bench.clock.sleep(duration)
	}
}

// report prints only the first problem of each kind, because one fault can spoil hundreds of answers.
func (f *faults) report(step string, problems []problem) {
	counts := map[string]int{}
	for _, p := range problems {
		counts[p.kind]++
	}
	for _, p := range problems {
		if count := counts[p.kind]; count > 0 {
			f.server.bench.fail("WRONG %s: %s: %d, such as %s", step, p.kind, count, p.detail)
			delete(counts, p.kind)
		}
	}
}

func (s *server) retries() (sum int64) {
	for _, b := range s.balancers {
		sum += b.retries.Load()
	}
	return sum
}
