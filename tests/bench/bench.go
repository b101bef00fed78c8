package main

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// A bench is one run of a scenario: its options, its output and the resources that it must release.
type bench struct {
	options
	out     io.Writer
	clock   clock
	failed  atomic.Bool
	folders atomic.Int64

	mutex    sync.Mutex
	root     string // the parent of the folders of the servers
	releases []func()
}

func (b *bench) say(format string, args ...any) {
	b.mutex.Lock()
	defer b.mutex.Unlock()
	fmt.Fprintf(b.out, format+"\n", args...)
}

// fail prints a line and makes the exit code 1. The scenario continues.
func (b *bench) fail(format string, args ...any) {
	b.failed.Store(true)
	b.say(format, args...)
}

// checkTarget fails the run if a figure is above its limit, or unknown.
func (b *bench) checkTarget(name string, value, limit float64) {
	if value <= limit {
		b.say("ok   %s: %s, target %g", name, figure(value), limit)
	} else {
		b.fail("MISS %s: %s, target %g", name, figure(value), limit)
	}
}

// rootFolder creates the parent of the folders of the servers on its first call.
func (b *bench) rootFolder() string {
	b.mutex.Lock()
	defer b.mutex.Unlock()
	if b.root == "" && b.dir == "" {
		b.root = must(os.MkdirTemp("", "flamestore-bench-"))
	} else if b.root == "" {
		check(os.Mkdir(b.dir, 0o755))
		b.root = must(filepath.Abs(b.dir))
	}
	return b.root
}

// folder returns a new folder for a server.
func (b *bench) folder() string {
	dir := filepath.Join(b.rootFolder(), fmt.Sprint("server-", b.folders.Add(1)))
	check(os.Mkdir(dir, 0o755))
	return dir
}

func (b *bench) onClose(release func()) {
	b.mutex.Lock()
	defer b.mutex.Unlock()
	b.releases = append(b.releases, release)
}

// close ends all processes that the run has started, and removes the temporary folder unless it is to be kept.
func (b *bench) close(keep bool) {
	b.mutex.Lock()
	defer b.mutex.Unlock()
	for _, release := range slices.Backward(b.releases) {
		release()
	}
	if b.root != "" && (keep || b.dir != "") {
		fmt.Fprintln(b.out, "data and logs are in", b.root)
	} else if b.root != "" {
		os.RemoveAll(b.root)
	}
}

// dataEnd returns the time at which back-dated profiles end. That is a midnight whose compactions are all due, so
// that block borders are the same in each run. A running server may refuse old profiles, or not search its heads
// for them, so there it is the present.
func (b *bench) dataEnd(targets ...target) time.Time {
	if slices.ContainsFunc(targets, func(t target) bool { return t.url != "" }) {
		return b.clock.now().Truncate(time.Minute)
	}
	return b.clock.now().Add(-2 * time.Hour).Truncate(24 * time.Hour)
}
