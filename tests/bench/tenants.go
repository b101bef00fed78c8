package main

import (
	"cmp"
	"flag"
	"fmt"
	"net/http"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

const (
	smallTenantSamples = 20
	tenantConnections  = 8
	// afterFirstPushes covers the uploads that follow an acknowledgement, such as the WAL archive.
	afterFirstPushes = 2 * time.Second
)

func declareTenants(flags *flag.FlagSet) func(*bench) {
	tenants := countFlag(flags, "tenants", 500, "tenants")
	services := countFlag(flags, "services", 3, "services of a tenant")
	return func(b *bench) {
		if b.url != "" {
			abortf("this scenario starts its own cluster, so it does not take -url")
		}
		s, requests := &server{target: b.target, bench: b}, &requestCounts{}
		s.ingesters = cmp.Or(s.ingesters, 3)
		s.onlyRoles = s.writers()
		s.flags = slices.Concat([]string{"-auth.multitenancy-enabled=true"}, s.flags)
		s.useFolder(b.folder())
		s.s3Address = b.startProxy(b.startS3(s.bucketDir(), s.s3Delay, filepath.Join(s.dir, "s3.log")), requests.admit)
		s.storeFlags = s3Flags(s.s3Address, s.bucketDir())
		s.start(withCompaction)
		b.say("# %d tenants, %d services each; %v", *tenants, *services, s)

		ingesters := s.processesOf("ingester")
		before := residentOfEach(ingesters)
		requests.take()
		begin := b.clock.now()
		pushForTenants(s, *tenants, *services)
		took := b.clock.now().Sub(begin)
		b.clock.sleep(afterFirstPushes)
		b.say("first pushes: %s s; %s", figure(took.Seconds()), requestsText(requests.take(), *tenants))
		after := residentOfEach(ingesters)

		// The distributor stays, because the last member can wait long for another one to confirm that it has left.
		begin = b.clock.now()
		peaks := s.terminateWithPeaks(ingesters)
		b.say("stop with flush: %s s; %s", figure(b.clock.now().Sub(begin).Seconds()), requestsText(requests.take(), *tenants))
		b.say("MiB of each ingester: %s before the pushes; %s after them; %s at the peak",
			figureList(before...), figureList(after...), figureList(peaks...))
		reportTenantBlocks(s, *tenants)
	}
}

func tenantName(i int) string { return fmt.Sprint("tenant-", i) }

func pushForTenants(s *server, tenants, services int) {
	var programs []*syntheticService
	for i := range services {
		programs = append(programs, newSyntheticService(fmt.Sprint("service-", i), s.bench.seed))
	}
	var refusal atomic.Pointer[error]
	parallel(tenantConnections, upTo(tenants*services), func(n int) {
		if refusal.Load() != nil {
			return
		}
		tenant := n % tenants
		u := programs[n/tenants].upload(0, tenant, smallTenantSamples, s.bench.clock.now())
		from, request := client{http: s.client.http, tenant: tenantName(tenant)}, putSeries(nil, u.series.labels, u.pprof.gzip(u.at, nil))
		if _, err := from.send(s.urlOf("distributor")+"/push.v1.PusherService/Push", typeProto, request); err != nil {
			refusal.CompareAndSwap(nil, &err)
		}
	})
	if err := refusal.Load(); err != nil {
		check(*err)
	}
	s.client.http.CloseIdleConnections()
}

func residentOfEach(processes []*process) (sizesMiB []float64) {
	for _, p := range processes {
		sizesMiB = append(sizesMiB, p.residentMiB())
	}
	return sizesMiB
}

// terminateWithPeaks reads the peaks of memory while the processes stop, because the kernel forgets them at the exit.
func (s *server) terminateWithPeaks(processes []*process) []float64 {
	peaksMiB := make([]float64, len(processes))
	for _, p := range processes {
		check(p.child.Process.Signal(syscall.SIGTERM))
	}
	poll(s.bench.clock, 10*time.Minute, 20*time.Millisecond, func() bool {
		for i, p := range processes {
			peaksMiB[i] = max(peaksMiB[i], p.peakMiB())
		}
		return !slices.ContainsFunc(processes, func(p *process) bool { return !p.hasExited() })
	})
	for _, p := range processes {
		if !p.hasExited() || !p.child.ProcessState.Success() {
			abortf("%s does not stop cleanly, see %[1]s.log", p.name)
		}
	}
	return peaksMiB
}

func reportTenantBlocks(s *server, tenants int) {
	blocks, without := 0, 0
	for i := range tenants {
		found := len(must(filepath.Glob(filepath.Join(s.bucketDir(), tenantName(i), "blocks", "*"))))
		if blocks += found; found == 0 {
			without++
		}
	}
	s.bench.say("blocks: %d, %s a tenant", blocks, figure(float64(blocks)/float64(tenants)))
	if without > 0 {
		s.bench.fail("WRONG %d tenants have no block", without)
	}
}

// requestCounts are those of a proxy of the bucket, by kind. Metrics would not do: a process takes its last ones with it.
type requestCounts struct {
	mutex  sync.Mutex
	byKind map[string]int
}

func (c *requestCounts) admit(r *http.Request) bool {
	kind := r.Method
	if r.URL.Query().Has("list-type") {
		kind = "LIST"
	}
	c.mutex.Lock()
	defer c.mutex.Unlock()
	if c.byKind == nil {
		c.byKind = map[string]int{}
	}
	c.byKind[kind]++
	return true
}

// take returns the requests since its last call.
func (c *requestCounts) take() (byKind map[string]int) {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	byKind, c.byKind = c.byKind, nil
	return byKind
}

func requestsText(byKind map[string]int, tenants int) string {
	total := 0
	for _, count := range byKind {
		total += count
	}
	return fmt.Sprintf("%d requests to the bucket, %s a tenant (%s)", total, figure(float64(total)/float64(tenants)), countsText(byKind))
}
