package main

import (
	"bytes"
	"encoding/json"
	"os/exec"
	"path/filepath"
	"time"
)

// A change says how a copy of blocks or summaries differs from its original. fill/src/main.rs has the fields.
type change struct {
	ShiftNanos time.Duration
	Renames    renames
	Shard      *shard `json:",omitempty"`
	HourNanos  int64  `json:",omitempty"`
}

// A shard is the range of the names of services in a block.
type shard struct {
	From  string `json:"from,omitempty"`
	Until string `json:"until,omitempty"`
}

func (b *bench) fillProgram() string {
	return filepath.Join(filepath.Dir(b.binary), "flamestore-bench-fill")
}

// fill runs a command of fill/src/main.rs, which copies from one stopped server to another. It returns its CPU time.
func (b *bench) fill(what string, from, to *server, copies []change) time.Duration {
	command := exec.Command(b.fillProgram(), what, from.tenantDir(), to.tenantDir())
	command.Stdin = bytes.NewReader(must(json.Marshal(copies)))
	if output, err := command.CombinedOutput(); err != nil {
		abortf("%v: %v: %s", command, err, output)
	}
	return command.ProcessState.UserTime() + command.ProcessState.SystemTime()
}
