package main

import (
	"fmt"
	"math/rand/v2"
	"os"
	"syscall"
	"time"
)

// fillVolume fills the small volume of a single process, and then enlarges it. The warning must precede the first deletion.
func (f *faults) fillVolume() []problem {
	b := f.server.bench
	s := &server{target: target{binary: b.binary}, bench: b}
	s.flags = []string{"-ingester.max-head-age=1s", "-compactor.cleanup-interval=1s", "-pyroscopedb.retention-policy-enforcement-interval=1s"}
	s.useFolder(b.folder())
	volume := s.bucketDir()
	check(os.MkdirAll(volume, 0o755))
	if err := syscall.Mount("tmpfs", volume, "tmpfs", 0, "size=16m"); err != nil {
		b.say("skipped, because a small file system cannot be mounted (%v): space", err)
		return nil
	}
	b.onClose(func() { syscall.Unmount(volume, syscall.MNT_DETACH) })
	s.start(withoutCompaction)
	f.prometheus.scrape(s.processes)

	random := rand.New(rand.NewPCG(b.seed, 1))
	hasDeleted := func() bool {
		return s.metrics().sumWhere("pyroscope_compactor_blocks_marked_for_deletion_total", `reason="disk"`) > 0
	}
	s.fillUntil(random, func() bool { return hasDeleted() || s.metrics().sum("flamestore_compactor_disk_too_small") > 0 })
	problems := f.prometheus.awaitAlert("FlamestoreVolumeTooSmall", "")
	if hasDeleted() {
		problems = append(problems, problem{"alerts that come after the deletion", "FlamestoreVolumeTooSmall"})
	}
	s.fillUntil(random, hasDeleted)
	problems = append(problems, f.prometheus.awaitAlert("FlamestoreDeletingForSpace", "")...)
	check(syscall.Mount("tmpfs", volume, "tmpfs", syscall.MS_REMOUNT, "size=1g"))
	return append(problems, f.prometheus.awaitQuiet()...)
}

// fillUntil pushes stacks that compress badly. They are a day old, so that the server can estimate its growth.
func (s *server) fillUntil(random *rand.Rand, isEnough func() bool) {
	s.await("a fuller volume", 10*time.Minute, 500*time.Millisecond, func() bool {
		var stacks []byte
		for range 500 {
			stacks = append(stacks, "main;"...)
			for range 30 {
				stacks = fmt.Appendf(stacks, "%x", random.Uint64())
			}
			stacks = append(stacks, " 1\n"...)
		}
		from := s.bench.clock.now().Add(-24 * time.Hour).Unix()
		must(s.send("distributor", fmt.Sprintf("/ingest?name=filler&format=folded&from=%d&until=%d", from, from+10), "text/plain", stacks))
		return isEnough()
	})
}
