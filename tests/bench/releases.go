package main

import (
	"encoding/json"
	"math/rand/v2"
	"slices"
	"strings"
	"syscall"
	"time"
)

const (
	// slowdown is the CPU that a slower release adds.
	slowdown = 0.1
	// releasePool is the number of different profiles of each program and kind.
	releasePool = 400
)

// releases is the shape wide with a second version of each service, which can be slower in one function.
type releases struct {
	*shape
	usual, slower pool
	causes        []string // the function of each program that gets slower
	slowServices  uint64   // the second version is slower in the services below this number
}

func newReleases(b *bench, services, pods, slowServices int) *releases {
	r := &releases{shape: shapes(1, false)["wide"], slowServices: uint64(slowServices)}
	r.services, r.pods, r.newBuilds = services, pods, true
	programs := capturedPrograms(openCorpus(b.corpus))
	r.usual = newPool(r.shape, programs, releasePool, b.seed)
	programs = programs[:min(len(programs), slowServices)]
	for i := range programs {
		slower, cause := programs[i][kindCPU].slowedDown(rand.New(rand.NewPCG(b.seed, uint64(i))))
		programs[i][kindCPU], r.causes = slower, append(r.causes, cause)
	}
	busier := *r.shape
	busier.events += int(slowdown * float64(busier.events))
	r.slower = newPool(&busier, programs, releasePool, b.seed+1)
	return r
}

// slowedDown returns a copy in which a function in the middle of a usual stack has more work of its own, and its name.
func (p *program) slowedDown(r *rand.Rand) (*program, string) {
	for range 1000 {
		stack := p.stacks[p.draw(r)]
		stack = stack[len(stack)/2:]
		// The server shortens the names of generic functions.
		if lines := p.locations[stack[0]].lines; len(lines) > 0 && !strings.Contains(p.functions[lines[0].function].name, "[") {
			slower := *p
			slower.stacks, slower.cumulative = slices.Clone(p.stacks), slices.Clone(p.cumulative)
			slower.add(stack, slowdown*p.cumulative[len(p.cumulative)-1])
			return &slower, p.functions[lines[0].function].name
		}
	}
	abortf("a CPU profile of the corpus has no names of functions")
	return nil, ""
}

// podsOf returns the pods of one version of the first services.
func (r *releases) podsOf(services int, deploy uint64) (pods []pod) {
	for _, p := range r.podsAt(0) {
		if p.deploy = deploy; p.service < uint64(services) {
			pods = append(pods, p)
		}
	}
	return pods
}

// push sends the profiles that the pods complete at the ticks in [from, until).
func (r *releases) push(s *server, pods []pod, from, until time.Time, every time.Duration) {
	ticks := int((until.Sub(from) + every - 1) / every)
	parallel(16, upTo(ticks*len(pods)), func(n int) {
		p, tick := pods[n%len(pods)], from.Add(time.Duration(n/len(pods))*every)
		for _, k := range r.kinds() {
			profiles, mapping := r.usual, r.mapping(p)
			if k == kindCPU && p.deploy > 0 && p.service < r.slowServices {
				profiles = r.slower
			}
			// A profile has the time of its start, which is never a whole second.
			at := tick.Add(time.Duration(2e6+p.id()%996e6) - r.interval)
			profile := profiles.take(p.service, k, mix(p.slot, uint64(tick.Unix()))%releasePool)
			s.push(time.Time{}, upload{series: r.series(p, k), pprof: profile, at: at, mapping: &mapping})
		}
	})
}

// store pushes back-dated profiles into one block for each length of time. The starts between them are not counted.
func (r *releases) store(s *server, pods []pod, from, until time.Time, every, blockLength time.Duration) (total cost) {
	for from.Before(until) {
		end := from.Add(blockLength)
		if end.After(until) {
			end = until
		}
		total = total.plus(s.measure(func() {
			r.push(s, pods, from, end, every)
			s.stop(syscall.SIGTERM)
		}))
		s.start(withoutCompaction)
		from = end
	}
	return total
}

// A finding is a regression of the API.
type finding struct{ Service, Function, Version, Summary string }

// findings returns those that the continuous evaluation has stored.
func (s *server) findings() []finding {
	var answer struct{ Regressions []finding }
	check(json.Unmarshal(must(s.client.get(s.urlOf("query-frontend")+"/api/v1/regressions/current")), &answer))
	return answer.Regressions
}

// expected returns the finding that the second version of a slow service must cause, without its summary.
func (r *releases) expected(service uint64) finding {
	return finding{Service: serviceName(service), Function: r.causes[service%uint64(len(r.causes))], Version: versionName(1)}
}

// checkFindings fails the run unless each slow service has its finding, and there is no other one.
func (r *releases) checkFindings(b *bench, found []finding) {
	found = slices.Clone(found)
	for service := range r.slowServices {
		want := r.expected(service)
		if at := slices.IndexFunc(found, want.matches); at >= 0 {
			found = slices.Delete(found, at, at+1)
		} else {
			b.fail("WRONG %s %s has no finding of %s", want.Service, want.Version, want.Function)
		}
	}
	for _, f := range found {
		b.fail("WRONG false finding: %s", f.Summary)
	}
}

func (f finding) matches(other finding) bool {
	return f.Service == other.Service && f.Function == other.Function && f.Version == other.Version
}
