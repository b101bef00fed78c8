package main

import (
	"cmp"
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"
)

// A server is one process or a cluster on loopback, or a running server at a URL.
type server struct {
	target
	bench     *bench
	client    client
	ledger    ledger
	processes []*process
	// isFlamestore says whether the server has Flamestore's metrics and list of blocks.
	isFlamestore bool

	dir        string
	storeFlags []string
	s3Address  string
	links      map[string]*link     // by the name of the process, if the target is redundant
	balancers  map[string]*balancer // by role; without one, requests go to the first process
	group      *memoryGroup         // nil without a limit of the kernel
	readyAfter time.Duration        // of the last start
	exitedCPU  time.Duration
	peakMiB    float64 // of the current measurement
}

// newServer returns a server that is ready, and has no profiles since the given time.
func (b *bench) newServer(t target, since time.Time, compaction compaction) *server {
	s := &server{target: t, bench: b}
	if s.isExternal() {
		s.connect(since)
		return s
	}
	s.useFolder(b.folder())
	if s.s3 {
		s.s3Address = b.startS3(s.bucketDir(), s.s3Delay, filepath.Join(s.dir, "s3.log"))
		s.storeFlags = s3Flags(s.s3Address, s.bucketDir())
	}
	s.start(compaction)
	return s
}

func (s *server) useFolder(dir string) {
	s.client, s.isFlamestore, s.dir = newClient(""), true, dir
	s.storeFlags = []string{"-storage.backend=filesystem", "-storage.filesystem.dir=" + s.bucketDir()}
	if s.kernelLimit {
		s.group = s.bench.newMemoryGroup(s.memoryOf(s.roles()[0]))
	}
}

func (s *server) memoryOf(role string) int64 {
	if s.scraper != nil && role == "distributor" {
		return s.scraper.memoryBytes
	}
	return s.memoryBytes
}

func (s *server) connect(since time.Time) {
	s.url, s.client = strings.TrimRight(s.url, "/"), newClient(s.tenant)
	for _, pid := range s.pids {
		p := &process{name: fmt.Sprint("process ", pid), pid: pid}
		p.cpu() // fails if there is no such process
		s.processes = append(s.processes, p)
	}
	if len(s.pids) == 0 {
		s.bench.say("skipped, because the processes of %s are unknown: CPU and memory", s.url)
	}
	q := servicesQuery("services", since, s.bench.clock.now())
	if found := must(s.ask(q).decode()); found.figure > 0 {
		abortf("%s already has profiles since %s, so answers cannot be checked: use another -tenant", s.url, since.Format(time.RFC3339))
	}
	_, err := s.blocks()
	s.isFlamestore = err == nil
}

func (s *server) isExternal() bool { return s.url != "" }

// canRestart says that a stage is skipped if the server is not ours to restart.
func (s *server) canRestart(stage string) bool {
	if s.isExternal() {
		s.bench.say("skipped, because %s cannot be restarted: %s", s.url, stage)
	}
	return !s.isExternal()
}

// canInspect says that a stage is skipped if the server is not Flamestore.
func (s *server) canInspect(stage string) bool {
	if !s.isFlamestore {
		s.bench.say("skipped, because %s lacks Flamestore's API: %s", s.url, stage)
	}
	return s.isFlamestore
}

func (s *server) bucketDir() string { return filepath.Join(s.dir, "buckets", "bench") }

func (s *server) tenantDir() string { return filepath.Join(s.bucketDir(), "anonymous") }

// urlOf returns the address of the first process with a role.
func (s *server) urlOf(role string) string {
	if s.isExternal() {
		return s.url
	}
	at := slices.IndexFunc(s.processes, func(p *process) bool { return strings.Contains(p.name, role) })
	return s.processes[max(at, 0)].url
}

// send makes a request of a client to a role.
func (s *server) send(role, path, contentType string, body []byte) (response, error) {
	if balancer := s.balancers[role]; balancer != nil {
		return balancer.send(path, contentType, body)
	}
	return s.client.send(s.urlOf(role)+path, contentType, body)
}

func (s *server) writers() []string {
	return append([]string{"distributor"}, slices.Repeat([]string{"ingester"}, s.ingesters)...)
}

// roles returns the target of each process, in the order in which they stop.
func (s *server) roles() []string {
	if s.onlyRoles != nil {
		return s.onlyRoles
	}
	if s.scraper != nil {
		return []string{"distributor", "ingester,querier,query-frontend,compactor,store-gateway"}
	}
	if s.ingesters <= 0 {
		return []string{"all"}
	}
	if s.redundant {
		return slices.Concat([]string{"distributor", "distributor"}, slices.Repeat([]string{"ingester"}, s.ingesters),
			[]string{"query-frontend", "query-frontend", "querier", "querier", "compactor", "compactor", "store-gateway", "store-gateway"})
	}
	readers := []string{"querier,query-frontend"}
	if s.queriers > 0 {
		readers = append([]string{"query-frontend"}, slices.Repeat([]string{"querier"}, s.queriers)...)
	}
	return slices.Concat(s.writers(), readers, []string{"compactor"}, slices.Repeat([]string{"store-gateway"}, max(s.storeGateways, 1)))
}

type compaction bool

const (
	withCompaction    compaction = true
	withoutCompaction compaction = false
)

// start uses the default settings. It lifts the limits of age and rate, unless the target keeps them.
func (s *server) start(compaction compaction) {
	b, roles := s.bench, s.roles()
	findPorts := freePorts
	if s.redundant {
		findPorts = b.reservePorts
	}
	ports, begin := findPorts(3*len(roles)), b.clock.now()
	seeds := "127.0.0.1:" + ports[2]
	if s.redundant {
		seeds += ",127.0.0.1:" + ports[5] // the first process must find the others after a restart
	}
	for i, role := range roles {
		name := role
		if first := slices.Index(roles, role); s.redundant || slices.Contains(s.onlyRoles, "compactor") || role == "ingester" || role == "querier" || role == "store-gateway" {
			name = fmt.Sprint(role, "-", i-first+1)
		}
		args := []string{"-target=" + role,
			"-server.http-listen-address=127.0.0.1", "-server.http-listen-port=" + ports[3*i],
			"-server.grpc-listen-address=127.0.0.1", "-server.grpc-listen-port=" + ports[3*i+1],
			"-memberlist.bind-addr=127.0.0.1", "-memberlist.bind-port=" + ports[3*i+2],
			"-pyroscopedb.data-path=" + filepath.Join(s.dir, name)}
		if !s.defaultLimits {
			args = append(args, "-validation.reject-older-than=0",
				"-distributor.ingestion-rate-limit-mb=100000", "-distributor.ingestion-burst-size-mb=100000")
		}
		if len(roles) > 1 {
			args = append(args, "-memberlist.join="+seeds)
		}
		if role != "all" {
			args = append(args, "-ingester.lifecycler.addr=127.0.0.1")
		}
		if memoryBytes := s.memoryOf(role); memoryBytes > 0 {
			args = append(args, fmt.Sprint("-memory-limit=", memoryBytes))
		}
		if compaction == withoutCompaction {
			args = append(args, "-compactor.disabled-tenants=anonymous")
		}
		var env []string
		if s.scraper != nil && role == "distributor" {
			args = append(args, s.scraper.flags...)
			env = s.scraper.env
		}
		words := slices.Concat([]string{s.binary}, args, s.storeFlagsOf(name), s.flags)
		if s.group != nil && i == 0 {
			words = s.group.inside(words)
		}
		if role == "ingester" && s.ingesterCPU != nil {
			words = s.ingesterCPU[i-slices.Index(roles, role)].inside(words)
		}
		child := exec.Command(words[0], words[1:]...)
		child.Env = append(child.Environ(), env...)
		p := startProcess(name, "http://127.0.0.1:"+ports[3*i], filepath.Join(s.dir, name+".log"), child)
		b.onClose(p.kill)
		s.processes = append(s.processes, p)
	}
	for _, p := range s.processes {
		s.await(p.name+" to be ready", 2*time.Minute, 25*time.Millisecond, func() bool {
			_, err := s.client.get(p.url + "/ready")
			return err == nil
		})
	}
	s.readyAfter = b.clock.now().Sub(begin)
	if len(roles) > 1 {
		b.clock.sleep(2 * time.Second) // until all members know each other
	}
	if s.onlyRoles != nil {
		return
	}
	// The first cleanup would otherwise be counted as a cost of what follows.
	s.await("the first cleanup", 10*time.Minute, 100*time.Millisecond, func() bool {
		return s.metricsOf("compactor").sum("pyroscope_compactor_block_cleanup_completed_total") > 0
	})
}

func (s *server) storeFlagsOf(name string) []string {
	if !s.redundant {
		return s.storeFlags
	}
	if s.links == nil {
		s.links = map[string]*link{}
	}
	if s.links[name] == nil {
		s.links[name] = newLink(s.s3Address)
		s.bench.onClose(s.links[name].close)
	}
	return s3Flags(s.links[name].address(), s.bucketDir())
}

// stop flushes the heads, unless the signal is SIGKILL.
func (s *server) stop(signal syscall.Signal) {
	s.checkRunning()
	s.notePeak()
	s.client.http.CloseIdleConnections()
	for _, p := range s.processes {
		check(p.child.Process.Signal(signal))
		stopped := poll(s.bench.clock, 10*time.Minute, 10*time.Millisecond, func() bool {
			s.peakMiB = max(s.peakMiB, p.peakMiB())
			return p.hasExited()
		})
		if !stopped {
			abortf("%s does not stop", p.name)
		}
		if state := p.child.ProcessState; !state.Success() && signal != syscall.SIGKILL {
			s.bench.fail("ERROR %s stopped with %v", p.name, state)
		}
		s.exitedCPU += p.cpu()
	}
	s.processes = nil
}

// restart flushes the heads and empties the caches.
func (s *server) restart() {
	s.stop(syscall.SIGTERM)
	s.start(withoutCompaction)
}

func (s *server) checkRunning() {
	for _, p := range s.processes {
		if p.hasExited() && s.group != nil && s.group.kills() > 0 {
			abortf("the kernel has killed the process %q at its memory limit, see %[1]s.log", s.processes[0].name)
		}
		if p.hasExited() {
			abortf("%s ended with %v, see %s.log", p.name, p.child.ProcessState, p.name)
		}
	}
}

func (s *server) await(what string, limit, pause time.Duration, condition func() bool) {
	running := func() bool {
		s.checkRunning()
		return condition()
	}
	if !poll(s.bench.clock, limit, pause, running) {
		abortf("waited %v for %s, see the logs", limit, what)
	}
}

// compact starts a stopped server, and waits for the end of its first compaction run. It returns the number of merges.
func (s *server) compact() int {
	const failed = "pyroscope_compactor_runs_failed_total"
	var m metrics
	s.start(withCompaction)
	s.await("compaction", time.Hour, 500*time.Millisecond, func() bool {
		m = s.metricsOf("compactor")
		return m.sum("pyroscope_compactor_runs_completed_total")+m.sum(failed) > 0
	})
	if m.sum(failed) > 0 {
		s.bench.fail("ERROR compaction failed, see the log")
	}
	return int(m.sum("pyroscope_compactor_compactions_total"))
}

// compactFully merges until a run finds nothing to do, because one may leave blocks that the next one merges.
func (s *server) compactFully() {
	for merges := -1; merges != 0; merges = s.compact() {
		s.stop(syscall.SIGTERM)
	}
}

func (s *server) String() string {
	words := []string{cmp.Or(s.url, s.binary)}
	if s.ingesters > 0 {
		words = append(words, fmt.Sprintf("(cluster, ingesters: %d)", s.ingesters))
	}
	if memoryBytes := s.memoryOf(s.roles()[0]); s.group != nil {
		words = append(words, fmt.Sprintf("(%d MiB in a cgroup)", memoryBytes>>20))
	} else if memoryBytes > 0 {
		words = append(words, fmt.Sprintf("(%d MiB)", memoryBytes>>20))
	}
	return strings.Join(append(words, s.flags...), " ")
}
