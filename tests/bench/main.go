// Bench generates load for Flamestore, or for another server with Pyroscope's API, and prints what it costs.
// README.md describes the scenarios.
package main

import (
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"slices"
	"syscall"
)

// A scenario declares its flags, and returns the function that runs it once they are parsed.
type scenario struct {
	name, help string
	declare    func(*flag.FlagSet) func(*bench)
}

var scenarios = []scenario{
	{"push", "CPU, latency and stored bytes of pushes", declarePush},
	{"query", "CPU and latency of queries, from heads and from blocks", declareQuery},
	{"fleet", "push, query, replay and compaction with one of seven shapes of fleets", declareFleet},
	{"steady", "a fleet that pushes in real time, while a user queries", declareSteady},
	{"history", "weeks of a real fleet: its summaries, and what cold queries read from S3", declareHistory},
	{"life", "CPU of a profile of a real fleet, from its push to its last merge", declareLife},
	{"scale", "how concurrent queries spread over queriers and store-gateways", declareScale},
	{"faults", "pushes and queries while one process of each role is killed, paused or cut off from the bucket; overload", declareFaults},
	{"tenants", "requests to the bucket, blocks, memory and the time of a stop for 500 small tenants", declareTenants},
	{"upkeep", "flushes, compaction, summaries and cleanup of one tenant with up to 10,000 services, on a scaled model", declareUpkeep},
	{"regressions", "CPU of the search for regressions, against that of the pushes", declareRegressions},
	{"rollout", "the time until a slower version is reported, in real time", declareRollout},
	{"truth", "CPU time of real applications: by the kernel, by their SDKs, and as the server shows it", declareTruth},
	{"stage", "records real applications with staged faults, for the scorecard", declareStage},
	{"scorecard", "findings, comparisons and gates for recorded incidents and harmless events", declareScorecard},
	{"week", "false findings in a week of ten harmless services", declareWeek},
	{"discovery", "one distributor that follows 20,000 pods and scrapes 1,000, in 512 MiB", declareDiscovery},
	{"ebpf", "the exports of the eBPF profilers of 50 nodes, in 1 GiB", declareEBPF},
	{"questions", "cold pages of the web UI and of Grafana with profiles of real size: bytes, round trips and the wait", declareQuestions},
}

func main() {
	interrupts := make(chan os.Signal, 1)
	signal.Notify(interrupts, os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	os.Exit(run(os.Args[1:], os.Stdout, systemClock{}, interrupts))
}

// run returns the exit code: 1 for a wrong answer or an error, 2 for wrong usage.
func run(args []string, out io.Writer, clock clock, interrupts <-chan os.Signal) int {
	at := slices.IndexFunc(scenarios, func(s scenario) bool { return len(args) > 0 && s.name == args[0] })
	if at < 0 {
		fmt.Fprintln(out, "usage: bench SCENARIO [flags] [-- flags of the server]; SCENARIO -h lists the flags")
		for _, s := range scenarios {
			fmt.Fprintf(out, "  %-13s %s\n", s.name, s.help)
		}
		return 2
	}
	b, flags := &bench{out: out, clock: clock}, flag.NewFlagSet(args[0], flag.ContinueOnError)
	flags.SetOutput(out)
	b.options.declare(flags)
	scenario := scenarios[at].declare(flags)
	if err := b.options.parse(flags, args[1:]); err == flag.ErrHelp {
		return 0
	} else if err != nil {
		return 2
	}
	done := make(chan error, 1)
	go func() { done <- attempt(func() { scenario(b) }) }()
	select {
	case err := <-done:
		if err != nil {
			b.fail("ERROR %v", err)
		}
	case <-interrupts:
		b.close(false)
		return 1
	}
	failed := b.failed.Load()
	if b.close(failed); failed {
		return 1
	}
	return 0
}
