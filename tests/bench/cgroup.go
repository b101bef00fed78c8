package main

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

const cgroupRoot = "/sys/fs/cgroup"

// A cgroup limits a process as a container does.
type cgroup struct {
	dir  string
	isV1 bool
}

// newGroup returns a group with a controller, which is removed at the end of the run.
func (b *bench) newGroup(controller string) cgroup {
	parent, isV1 := parentGroup(controller)
	g := cgroup{must(os.MkdirTemp(parent, "flamestore-bench-")), isV1}
	b.onClose(func() {
		// A group stays in use for a moment after its process has ended.
		poll(b.clock, 5*time.Second, 20*time.Millisecond, func() bool { return os.Remove(g.dir) == nil })
	})
	return g
}

// A cpuGroup has a quota of CPU time.
type cpuGroup struct{ cgroup }

func (g cpuGroup) limit(cores float64) error {
	const periodMicros = 100_000 // the default of the kernel, and of Kubernetes
	quota := int64(cores * periodMicros)
	if g.isV1 {
		return os.WriteFile(filepath.Join(g.dir, "cpu.cfs_quota_us"), fmt.Append(nil, quota), 0)
	}
	return os.WriteFile(filepath.Join(g.dir, "cpu.max"), fmt.Append(nil, quota, periodMicros), 0)
}

// A memoryGroup has a limit of memory, which includes the page cache.
type memoryGroup struct{ cgroup }

// newMemoryGroup returns nil, and says why, if the machine does not allow one.
func (b *bench) newMemoryGroup(limitBytes int64) (g *memoryGroup) {
	err := attempt(func() {
		g = &memoryGroup{b.newGroup("memory")}
		check(g.limit(limitBytes))
	})
	if err != nil {
		b.say("skipped, because no cgroup can be made (%v): the kernel's limit of memory; only -memory-limit is set", err)
		return nil
	}
	return g
}

// parentGroup returns the group in which this process can create others.
func parentGroup(controller string) (dir string, isV1 bool) {
	for line := range strings.Lines(string(must(os.ReadFile("/proc/self/cgroup")))) {
		_, rest, _ := strings.Cut(strings.TrimSpace(line), ":")
		controllers, path, _ := strings.Cut(rest, ":")
		if slices.Contains(strings.Split(controllers, ","), controller) {
			own := filepath.Join(cgroupRoot, controller, path)
			if _, err := os.Stat(own); err != nil {
				own = filepath.Join(cgroupRoot, controller) // in a container, the path can be that of the host
			}
			return own, true
		}
		for dir := filepath.Join(cgroupRoot, path); controllers == "" && strings.HasPrefix(dir, cgroupRoot); dir = filepath.Dir(dir) {
			passed, _ := os.ReadFile(filepath.Join(dir, "cgroup.subtree_control"))
			if slices.Contains(strings.Fields(string(passed)), controller) {
				return dir, false
			}
		}
	}
	panic(abort{fmt.Errorf("no group has the %s controller", controller)})
}

// limit also forbids swap. Kernels that do not account for swap lack that file, so its error is ignored.
func (g *memoryGroup) limit(bytes int64) error {
	write := func(file string, value int64) error {
		return os.WriteFile(filepath.Join(g.dir, file), fmt.Append(nil, value), 0)
	}
	if g.isV1 {
		err := write("memory.limit_in_bytes", bytes)
		write("memory.memsw.limit_in_bytes", bytes) // memory and swap together
		return err
	}
	write("memory.swap.max", 0)
	return write("memory.max", bytes)
}

// inside returns a command that joins the group and then becomes the given one, with the same process id.
func (g cgroup) inside(command []string) []string {
	return append([]string{"sh", "-c", `echo $$ > "$0" && exec "$@"`, filepath.Join(g.dir, "cgroup.procs")}, command...)
}

// kills returns the number of processes that the kernel has killed because of the limit.
func (g *memoryGroup) kills() float64 {
	events := "memory.events"
	if g.isV1 {
		events = "memory.oom_control"
	}
	return numberAfter(filepath.Join(g.dir, events), "\noom_kill ")
}
