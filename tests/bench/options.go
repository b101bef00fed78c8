package main

import (
	"cmp"
	"errors"
	"flag"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
)

// options are the flags of all scenarios.
type options struct {
	target
	corpus, dir string
	seed        uint64
}

// A target says which server to measure: one to start from a binary, or a running one.
type target struct {
	binary                   string
	flags                    []string
	ingesters, storeGateways int
	queriers                 int // 0 = in the process of the query-frontend
	memoryBytes              int64
	s3                       bool
	s3Delay                  time.Duration

	// Only scenarios set these.
	kernelLimit   bool // a cgroup enforces the memory limit of the first process
	defaultLimits bool // the limits of age and rate are not lifted
	scraper       *scraper
	redundant     bool       // each role has a second process, and each process has its own link to the bucket
	onlyRoles     []string   // the targets of the processes of an incomplete cluster, whose start awaits no cleanup
	ingesterCPU   []cpuGroup // one for each ingester, or none

	url, tenant string
	pids        []int
}

// A scraper is a distributor with settings of its own. All other roles then share a second process.
type scraper struct {
	memoryBytes int64
	flags, env  []string
}

// limitedTo returns the target of a scenario that proves a memory limit. -memory replaces the given one.
func (t target) limitedTo(memoryBytes int64) target {
	if t.url != "" || t.ingesters > 0 || t.s3 {
		abortf("this scenario starts its own processes under a memory limit, so it takes none of -url, -ingesters and -s3")
	}
	t.memoryBytes = cmp.Or(t.memoryBytes, memoryBytes)
	t.kernelLimit = true
	return t
}

func (o *options) declare(flags *flag.FlagSet) {
	flags.StringVar(&o.binary, "binary", "", "the Flamestore `program` to start; flags after -- go to it")
	flags.IntVar(&o.ingesters, "ingesters", 0, "start a cluster with this many ingesters; 0 = one process")
	flags.IntVar(&o.storeGateways, "store-gateways", 1, "store-gateways of a cluster")
	flags.IntVar(&o.queriers, "queriers", 0, "queriers of a cluster; 0 = one in the process of the query-frontend")
	flags.Func("memory", "memory limit of each process, as a `size` such as 4GiB", func(text string) (err error) {
		o.memoryBytes, err = parseSize(text)
		return err
	})
	flags.BoolVar(&o.s3, "s3", false, "keep the bucket in a local S3 server (requires versitygw)")
	flags.DurationVar(&o.s3Delay, "s3-delay", 0, "delay each request to the S3 server; implies -s3")
	flags.StringVar(&o.url, "url", "", "measure this running server instead of starting one")
	flags.StringVar(&o.tenant, "tenant", "", "the tenant in a running server")
	pidsFlag(flags, "pid", "process `ids` of the server at -url, for CPU and memory", &o.pids)
	flags.StringVar(&o.corpus, "corpus", "", "a `folder` of captured profiles instead of the built-in ones")
	flags.StringVar(&o.dir, "dir", "", "keep data and logs in this new `folder` instead of a temporary one")
	flags.Uint64Var(&o.seed, "seed", 1, "seed of the generated profiles")
}

// parse prints what is wrong with the arguments.
func (o *options) parse(flags *flag.FlagSet, args []string) (err error) {
	if at := slices.Index(args, "--"); at >= 0 {
		args, o.flags = args[:at], args[at+1:]
	}
	if err := flags.Parse(args); err != nil {
		return err
	}
	o.s3 = o.s3 || o.s3Delay > 0
	switch {
	case flags.NArg() > 0:
		err = fmt.Errorf("unexpected argument %q", flags.Arg(0))
	case (o.binary == "") == (o.url == ""):
		err = errors.New("give either -binary or -url")
	case o.url == "" && len(o.pids) > 0:
		err = errors.New("-pid requires -url")
	case o.url != "" && (len(o.flags) > 0 || o.ingesters > 0 || o.memoryBytes > 0 || o.s3):
		err = errors.New("-ingesters, -memory, -s3 and flags after -- cannot change the server at -url")
	}
	if err != nil {
		fmt.Fprintln(flags.Output(), err)
	}
	return err
}

func parseSize(text string) (int64, error) {
	digits, unit := text, int64(1)
	for i, suffix := range []string{"KiB", "MiB", "GiB"} {
		if rest, found := strings.CutSuffix(text, suffix); found {
			digits, unit = rest, 1<<(10*(i+1))
		}
	}
	n, err := strconv.ParseInt(digits, 10, 64)
	if err != nil || n <= 0 {
		return 0, errors.New("want a whole number of bytes, KiB, MiB or GiB")
	}
	return n * unit, nil
}

func pidsFlag(flags *flag.FlagSet, name, help string, pids *[]int) {
	flags.Func(name, help, func(text string) error {
		for word := range strings.SplitSeq(text, ",") {
			pid, err := strconv.Atoi(word)
			if err != nil || pid <= 0 {
				return errors.New("want process ids, separated by commas")
			}
			*pids = append(*pids, pid)
		}
		return nil
	})
}

// countFlag declares a flag whose value is at least 1. A default of 0 means that it is not set.
func countFlag(flags *flag.FlagSet, name string, value int, help string) *int {
	if help += " (`N`)"; value > 0 {
		help += fmt.Sprintf(" (default %d)", value)
	}
	flags.Func(name, help, func(text string) (err error) {
		if value, err = strconv.Atoi(text); err != nil || value < 1 {
			return errors.New("want a positive number")
		}
		return nil
	})
	return &value
}

// steps are the optional stages of a scenario that are to run.
type steps []string

func (s *steps) has(name string) bool { return slices.Contains(*s, name) }

func stepsFlag(flags *flag.FlagSet, known, chosen steps) *steps {
	return listFlag(flags, "steps", "stage", "the `stages` after the pushes", known, chosen)
}

// listFlag declares a flag whose value is some of the known names. An error calls them by the noun.
func listFlag(flags *flag.FlagSet, flagName, noun, help string, known, chosen steps) *steps {
	help += fmt.Sprintf(": some of %s, or none (default %s)", strings.Join(known, ","), strings.Join(chosen, ","))
	flags.Func(flagName, help, func(text string) error {
		chosen = strings.Split(text, ",")
		for _, name := range chosen {
			if name != "none" && !known.has(name) {
				return fmt.Errorf("unknown %s %q", noun, name)
			}
		}
		return nil
	})
	return &chosen
}
