package main

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"time"
)

const (
	writerRoles = "distributor,ingester"
	readerRoles = "querier,query-frontend,store-gateway"

	// quietTime is shorter than the interval at which idle processes check the index.
	quietTime = 1500 * time.Millisecond
	// maxStarts ends a run whose compactors never finish.
	maxStarts = 20
)

// An installation is a bucket, on which processes of some roles run for a while.
type installation struct {
	bench  *bench
	target target
	dir    string
	bucket *countingS3
	delays bool
}

func (u *upkeep) newInstallation(t target, history generatedHistory) *installation {
	b := u.bench
	in := &installation{bench: b, target: t, dir: b.folder(), delays: u.delays}
	in.bucket = &countingS3{dir: filepath.Join(in.dir, "buckets", "bench"), clock: b.clock}
	in.target.flags = slices.Concat([]string{alwaysSummarise, fmt.Sprint("-compactor.max-block-bytes=", modelBlockBytes),
		"-compactor.compaction-interval=48h", "-compactor.cleanup-interval=1h", "-retention-period=500d"}, t.flags)
	history.store(in.bucket, b.seed)
	if history.days > 0 {
		in.convertIndex()
	}
	in.bucket.delays.Store(in.delays)
	return in
}

// convertIndex lets a server with a later format of the index convert the generated one.
func (in *installation) convertIndex() {
	// A member of a cluster would first wait until it knows the versions of the others.
	single := in.processes([]string{"all"})
	spent := in.runCompactors(single)
	in.bench.say("  the first start with the generated index: %v", spent)
	if spent.hasNewData() {
		abortf("the compactor has written blocks or summaries for the generated history")
	}
}

// processes returns a stopped server.
func (in *installation) processes(roles []string, flags ...string) *server {
	t := in.target
	t.onlyRoles, t.flags = roles, slices.Concat(flags, t.flags)
	s := realServer(in.bench, t, in.dir)
	in.bucket.serve(s)
	return s
}

// close fails the run if the figures depend on the generated blocks.
func (in *installation) close() {
	if reads := in.bucket.emptyBlockReads.Load(); reads > 0 {
		in.bench.fail("ERROR %d requests were for objects of generated blocks, which the model lacks", reads)
	}
	if in.bench.dir == "" && !in.bench.failed.Load() {
		check(os.RemoveAll(in.dir))
	}
}

// undelayed saves the time of work that is not measured.
func (in *installation) undelayed(work func()) {
	in.bucket.delays.Store(false)
	defer in.bucket.delays.Store(in.delays)
	work()
}

// An effort is what some upkeep has cost.
type effort struct {
	cost
	bucketUsage
}

func (e effort) plus(other effort) effort {
	return effort{e.cost.plus(other.cost), e.bucketUsage.plus(other.bucketUsage)}
}

func (e effort) String() string {
	total := e.total()
	return fmt.Sprintf("%v, %d requests, %s MB", e.cost, total.requests, figure(float64(total.bytes())/1e6))
}

func (in *installation) measure(s *server, work func()) (e effort) {
	e.bucketUsage = in.bucket.usage.measure(func() { e.cost = s.measure(work) })
	return e
}

// awaitQuiet returns when the server has sent no request for the tenant, and has used less than a tenth of a core, for
// quietTime. It does not ask the server, because that would add to its CPU time.
func (in *installation) awaitQuiet(s *server) {
	const pause = 50 * time.Millisecond
	clock := in.bench.clock
	since, cpuMS, seen := clock.now(), s.cpuMS(), in.bucket.usage.soFar()
	s.await("the end of the work", day, pause, func() bool {
		usage := in.bucket.usage.soFar()
		usage.areas[elsewhere] = transfer{}
		if usage != seen || in.bucket.usage.open.Load() > 0 || s.cpuMS()-cpuMS > milliseconds(quietTime)/10 {
			since, cpuMS, seen = clock.now(), s.cpuMS(), usage
		}
		return clock.now().Sub(since) >= quietTime && !slices.ContainsFunc(s.processes, (*process).isRunnable)
	})
}

// A compactorRun is one start of all compactors, with one cleanup and one compaction of each.
type compactorRun struct {
	effort
	cpuMSOfEach []float64
}

func (in *installation) runCompactors(s *server) (run compactorRun) {
	run.effort = in.measure(s, func() {
		s.start(withCompaction)
		s.await("the compactors", day, 0, func() bool {
			in.awaitQuiet(s)
			return haveCompactorsEnded(s)
		})
		for _, p := range s.processes {
			run.cpuMSOfEach = append(run.cpuMSOfEach, milliseconds(p.cpu()))
		}
		// They have nothing to save, and the last member to leave would wait for the others.
		s.stop(syscall.SIGKILL)
	})
	return run
}

// haveCompactorsEnded counts failed work too. It is repeated after the next start.
func haveCompactorsEnded(s *server) bool {
	return !slices.ContainsFunc(s.processes, func(p *process) bool {
		m := s.metricsOf(p.name)
		runs := m.sum("pyroscope_compactor_runs_completed_total") + m.sum("pyroscope_compactor_runs_failed_total")
		cleanups := m.sum("pyroscope_compactor_block_cleanup_completed_total") + m.sum("pyroscope_compactor_block_cleanup_failed_total")
		return runs == 0 || cleanups == 0
	})
}

// runUntilDone starts the compactors until they write neither a block nor a summary.
func (in *installation) runUntilDone(s *server) (runs []compactorRun) {
	for len(runs) < maxStarts {
		runs = append(runs, in.runCompactors(s))
		if !runs[len(runs)-1].hasNewData() {
			return runs
		}
	}
	abortf("the compactors still write after %d starts, see the logs", maxStarts)
	return nil
}

func sumOfRuns(runs []compactorRun) (sum effort) {
	for _, run := range runs {
		sum = sum.plus(run.effort)
	}
	return sum
}
