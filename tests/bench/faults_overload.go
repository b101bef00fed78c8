package main

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

const (
	busyTenant, quietTenant = "busy", "quiet"
	busyServices            = 8
	quietPerSecond          = 2
	overloadSamples         = 1000
	// overloadPool is coprime with busyServices, so that each service gets all profiles.
	overloadPool = 31
	// overloadPatience is more than the two attempts of a distributor take with the default timeout.
	overloadPatience = 12 * time.Second
)

// overload offers a cluster more than its ingesters can take.
type overload struct {
	server *server
	pool   []*pprof
	pushes atomic.Int64
}

// runOverload returns an error only if the machine allows no cgroups.
func runOverload(b *bench, cores float64) error {
	target := b.target
	target.ingesters = 2
	target.flags = slices.Concat([]string{"-auth.multitenancy-enabled=true"}, target.flags)
	err := attempt(func() {
		for range target.ingesters {
			g := cpuGroup{b.newGroup("cpu")}
			// A process sizes its pools of threads for one core as for a part of one, and starts much faster.
			check(g.limit(1))
			target.ingesterCPU = append(target.ingesterCPU, g)
		}
	})
	if err != nil {
		return fmt.Errorf("no cgroup can be made (%w)", err)
	}
	o := &overload{}
	program, since := newSyntheticService("overload", b.seed), b.clock.now()
	for n := range overloadPool {
		o.pool = append(o.pool, program.upload(0, n, overloadSamples, since).pprof)
	}
	o.server = b.newServer(target, since, withCompaction)
	b.say("# overload: %v cores for each ingester, profiles of %d kB; %v", cores, o.pool[0].size/1000, o.server)

	o.prime()
	o.limit(cores)
	phases := []*phase{o.run(&phase{name: "capacity", warmUp: 3 * time.Second, length: 10 * time.Second})}
	capacity := phases[0].acknowledgedPerSecond()
	if capacity == 0 {
		abortf("nothing is acknowledged without overload: %s", phases[0].refusalsByCause())
	}
	for _, factor := range []float64{3, 10} {
		phases = append(phases, o.run(&phase{name: fmt.Sprint(factor, "x"), perSecond: factor * capacity,
			warmUp: 3 * time.Second, length: 20 * time.Second}))
	}
	o.limit(1)
	o.awaitIdle()
	for _, p := range phases {
		o.compareStored(p)
	}
	reportOverload(b, phases, cores)
	o.server.stop(syscall.SIGKILL)
	return nil
}

// prime lets the ingesters learn all stacks, and the distributor that the busy tenant is not a small one. Otherwise the
// capacity would be measured lower than it is later.
func (o *overload) prime() {
	p := &phase{name: "prime"}
	busy := newTenantClient(busyTenant, busyServices, p.name)
	parallel(4, upTo(2*busyServices*overloadPool), func(int) { o.push(p, busy) })
	busy.http.CloseIdleConnections()
}

func (o *overload) limit(cores float64) {
	for _, g := range o.server.ingesterCPU {
		check(g.limit(cores))
	}
}

// run returns when all pushes of the phase are answered.
func (o *overload) run(p *phase) *phase {
	s, clock := o.server, o.server.bench.clock
	s.bench.say("overload %s", p.name)
	p.begin = clock.now()
	var running sync.WaitGroup
	openLoop := func(from tenantClient, perSecond float64) {
		running.Go(func() {
			for range (schedule{p.begin, perSecond}).paced(clock, int(perSecond*(p.warmUp+p.length).Seconds())) {
				running.Go(func() { o.push(p, from) })
			}
		})
	}
	busy, quiet := newTenantClient(busyTenant, busyServices, p.name), newTenantClient(quietTenant, 1, p.name)
	openLoop(quiet, quietPerSecond)
	if p.perSecond > 0 {
		openLoop(busy, p.perSecond)
	} else {
		// With a loop for each service, an ingester with few of them does not wait for the other one.
		for service := range slices.Chunk(busy.services, 1) {
			running.Go(func() {
				for clock.now().Before(p.end()) {
					o.push(p, tenantClient{busy.client, service})
				}
			})
		}
	}

	watched := slices.Concat([]*process{self()}, s.processesOf("distributor"), s.processesOf("ingester"))
	sleepUntil(clock, p.begin.Add(p.warmUp))
	before := cpuOfEach(watched)
	sleepUntil(clock, p.end())
	for i, after := range cpuOfEach(watched) {
		p.cores = append(p.cores, (after-before[i]).Seconds()/p.length.Seconds())
	}
	running.Wait()
	busy.http.CloseIdleConnections()
	quiet.http.CloseIdleConnections()
	s.checkRunning()
	return p
}

func cpuOfEach(processes []*process) (times []time.Duration) {
	for _, p := range processes {
		times = append(times, p.cpu())
	}
	return times
}

// A tenantClient is a tenant in one phase. It has connections of its own.
type tenantClient struct {
	client
	services []*series
}

func newTenantClient(tenant string, services int, phase string) tenantClient {
	s := tenantClient{client: newClient(tenant)}
	s.http.Timeout = overloadPatience
	for i := range services {
		s.services = append(s.services, newSeries("__name__", "process_cpu", "service_name", fmt.Sprint(tenant, "-", i), "phase", phase))
	}
	return s
}

func (o *overload) push(p *phase, from tenantClient) {
	clock, n := o.server.bench.clock, int(o.pushes.Add(1))
	series, profile := from.services[n%len(from.services)], o.pool[n%len(o.pool)]
	result := outcome{origin: origin{from.tenant, series.service}, cpuNanos: profile.cpuNanos, sent: clock.now()}
	// The time makes the profile differ from the earlier uses of its samples, which it would otherwise be a retry of.
	request := putSeries(nil, series.labels, profile.gzip(result.sent, nil))
	r, err := from.send(o.server.urlOf("distributor")+"/push.v1.PusherService/Push", typeProto, request)
	result.answered = clock.now()
	if err != nil && r.status == 0 {
		result.refusal = "no answer"
	} else if err != nil {
		result.refusal = strings.TrimSpace(fmt.Sprint(r.status, " ", r.header.Get("X-Flamestore-Error")))
	}
	p.add(result)
}

// awaitIdle lets the ingesters finish the pushes that their senders have given up.
func (o *overload) awaitIdle() {
	const pause = 300 * time.Millisecond
	clock, ingesters := o.server.bench.clock, o.server.processesOf("ingester")
	poll(clock, 3*time.Second, 0, func() bool {
		before := cpuOfEach(ingesters)
		clock.sleep(pause)
		return slices.EqualFunc(before, cpuOfEach(ingesters), func(a, b time.Duration) bool { return b-a < pause/20 })
	})
}

// compareStored asks for each service apart, so that a surplus of one hides no loss of another.
func (o *overload) compareStored(p *phase) {
	s := o.server
	acknowledged, sent := map[origin]int64{}, map[origin]int64{}
	for _, r := range p.outcomes {
		sent[r.origin] += r.cpuNanos
		if r.refusal == "" {
			acknowledged[r.origin] += r.cpuNanos
		}
	}
	start := p.begin.Truncate(time.Minute).Add(-time.Minute)
	for from := range sent {
		s.client.tenant = from.tenant
		r := s.ask(query{method: timeSeries, service: from.service, matchers: fmt.Sprintf("phase=%q", p.name),
			start: start, end: start.Add(4 * time.Minute), step: time.Minute})
		if err := r.incomplete(); err != nil {
			p.unknown = err
			return
		}
		stored, inProfiles := must(r.decode()).figure, 1/float64(o.pool[0].cpuNanos)
		p.lost += float64(max(acknowledged[from]-stored, 0)) * inProfiles
		p.surplus += float64(max(stored-acknowledged[from], 0)) * inProfiles
		p.doubled = p.doubled || stored > sent[from]
	}
}
