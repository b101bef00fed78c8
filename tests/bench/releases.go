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
	// Instead of the pools, real releases have programs by kind, and the slower CPU program of each.
	programs     [][]*program
	slowerCPU    []*program
	seed         uint64
	causes       []string // the function of each program that gets slower
	slowServices uint64   // the second version is slower in the services below this number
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

// newRealReleases gives each service its own code, and draws each profile anew, as in the real fleet.
func newRealReleases(b *bench, services, pods, slowServices int) *releases {
	r := &releases{shape: shapes(1, false)["wide"], slowServices: uint64(slowServices), seed: b.seed}
	r.services, r.pods, r.newBuilds, r.real, r.events = services, pods, true, true, realEvents
	r.programs = newRealFleet(openCorpus(b.corpus), b.seed).programs
	for i, programs := range r.programs {
		slower, cause := programs[kindCPU].slowedDown(rand.New(rand.NewPCG(b.seed, uint64(i))))
		r.slowerCPU, r.causes = append(r.slowerCPU, slower), append(r.causes, cause)
	}
	return r
}

// kinds leaves out the mutex profile, which is small.
func (r *releases) kinds() []kind {
	return slices.DeleteFunc(r.shape.kinds(), func(k kind) bool { return k == kindMutex })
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
			// A profile has the time of its start, which is never a whole second.
			at, mapping := tick.Add(time.Duration(2e6+p.id()%996e6)-r.interval), r.mapping(p)
			s.push(time.Time{}, upload{series: r.series(p, k), pprof: r.profile(p, k, tick), at: at, mapping: &mapping})
		}
	})
}

func (r *releases) profile(p pod, k kind, tick time.Time) *pprof {
	isSlower := k == kindCPU && p.deploy > 0 && p.service < r.slowServices
	if !r.real {
		profiles := r.usual
		if isSlower {
			profiles = r.slower
		}
		return profiles.take(p.service, k, mix(p.slot, uint64(tick.Unix()))%releasePool)
	}
	number := p.service % uint64(len(r.programs))
	shape := *r.shape
	program := r.programs[number][k]
	if isSlower {
		shape.events, program = shape.events+int(slowdown*float64(shape.events)), r.slowerCPU[number]
	}
	drawn, _ := shape.draw(program, k, nil, rand.New(rand.NewPCG(r.seed, mix(p.id(), uint64(k), uint64(tick.Unix())))))
	return encode(drawn, shape.variation(program, p))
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

// matches allows the module of a service before the name of the function.
func (f finding) matches(other finding) bool {
	return f.Service == other.Service && strings.HasSuffix("/"+other.Function, "/"+f.Function) && f.Version == other.Version
}
