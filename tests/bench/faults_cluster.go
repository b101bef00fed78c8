package main

import (
	"cmp"
	"encoding/json"
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"
)

const headProfiles = "pyroscope_head_profiles"

// processesOf takes a role, or the name of one process.
func (s *server) processesOf(role string) []*process {
	return slices.DeleteFunc(slices.Clone(s.processes), func(p *process) bool { return !strings.HasPrefix(p.name, role) })
}

// busiest returns the process of a role whose loss should matter most.
func (s *server) busiest(role string) *process {
	work := func(p *process) float64 {
		if role == "ingester" {
			return s.metricsOf(p.name).sum(headProfiles)
		}
		return p.cpu().Seconds()
	}
	busiest := slices.MaxFunc(s.processesOf(role), func(a, b *process) int { return cmp.Compare(work(a), work(b)) })
	if work(busiest) == 0 {
		abortf("no %s has work, so a fault would prove nothing", role)
	}
	return busiest
}

// inflict begins a fault, and returns the function that ends it.
func (s *server) inflict(kind string, p *process, cut linkState) (end func()) {
	switch kind {
	case "kill":
		p.kill()
		return func() { s.startAgain(p) }
	case "pause":
		check(p.child.Process.Signal(syscall.SIGSTOP))
		return func() { check(p.child.Process.Signal(syscall.SIGCONT)) }
	}
	s.links[p.name].set(cut)
	return func() { s.links[p.name].set(linkOpen) }
}

// startAgain replaces a process that has exited by one with the same ports and disk.
func (s *server) startAgain(old *process) {
	child := exec.Command(old.child.Path, old.child.Args[1:]...)
	p := startProcess(old.name, old.url, filepath.Join(s.dir, old.name+".log"), child)
	s.bench.onClose(p.kill)
	s.processes[slices.Index(s.processes, old)] = p
	s.exitedCPU += old.cpu()
}

// restartIngesters flushes the heads. A restart of the whole cluster would take most of a minute.
func (s *server) restartIngesters() {
	ingesters := s.processesOf("ingester")
	s.terminate(ingesters...)
	for _, p := range ingesters {
		s.startAgain(p)
	}
}

// terminate stops processes together, and waits for their orderly exits.
func (s *server) terminate(processes ...*process) {
	for _, p := range processes {
		check(p.child.Process.Signal(syscall.SIGTERM))
	}
	for _, p := range processes {
		if !poll(s.bench.clock, 10*time.Minute, 50*time.Millisecond, p.hasExited) || !p.child.ProcessState.Success() {
			abortf("%s does not stop cleanly, see %[1]s.log", p.name)
		}
	}
}

// A member is a row of /memberlist.
type member struct {
	ID, State string
	StartedMS int64 `json:"started_ms"`
}

// awaitWhole waits until a further fault would be the only one.
func (s *server) awaitWhole() {
	const limit = 3 * time.Minute
	var err error
	whole := poll(s.bench.clock, limit, 250*time.Millisecond, func() bool {
		s.checkRunning()
		err = s.checkWhole()
		return err == nil
	})
	if !whole {
		abortf("the cluster is not whole after %v: %w", limit, err)
	}
}

// checkWhole requires that all processes are ready and list the same members, all of them active. The members are
// compared with their start times, because a killed process stays active in the lists for a while.
func (s *server) checkWhole() error {
	var first []member
	for _, p := range s.processes {
		members, err := s.activeMembers(p)
		if err != nil {
			return fmt.Errorf("%s: %w", p.name, err)
		}
		if first == nil {
			first = members
		}
		if len(members) != len(s.processes) || !slices.Equal(members, first) {
			return fmt.Errorf("%s lists %v, and %s lists %v", p.name, members, s.processes[0].name, first)
		}
	}
	return nil
}

// activeMembers fails if the process is not ready, or lists a member in another state.
func (s *server) activeMembers(p *process) ([]member, error) {
	if _, err := s.client.get(p.url + "/ready"); err != nil {
		return nil, err
	}
	body, err := s.client.get(p.url + "/memberlist?format=json")
	if err != nil {
		return nil, err
	}
	var list struct{ Shards []member }
	if err := json.Unmarshal(body, &list); err != nil {
		return nil, err
	}
	for _, m := range list.Shards {
		if m.State != "ACTIVE" {
			return nil, fmt.Errorf("%s is %s", m.ID, m.State)
		}
	}
	slices.SortFunc(list.Shards, func(a, b member) int { return cmp.Compare(a.ID, b.ID) })
	return list.Shards, nil
}
