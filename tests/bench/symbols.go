package main

import (
	"cmp"
	"flag"
	"fmt"
	"os"
	"time"
)

const debuginfoService = "/debuginfo.v1alpha1.DebuginfoService/"

// The scenario symbols has two servers. The first gets a file and profiles with addresses in it. The second gets the
// same profiles with names.
func declareSymbols(flags *flag.FlagSet) func(*bench) {
	path := flags.String("file", "", "the ELF `file` with debug information (default: the server)")
	pods := countFlag(flags, "pods", 2, "pods of each service")
	ticks := countFlag(flags, "ticks", 120, "profiles of each pod")
	samples := countFlag(flags, "samples", 300, "samples of each profile")
	repeats := countFlag(flags, "n", 30, "repetitions of each query")
	return func(b *bench) {
		if b.url != "" {
			abortf("this scenario starts two servers, so it requires -binary")
		}
		file, end := openExecutable(cmp.Or(*path, b.binary)), b.dataEnd()
		start := end.Add(-time.Duration(*ticks) * usualInterval)
		t := &turns{repeats: *repeats}
		for range 2 {
			t.servers = append(t.servers, b.newServer(b.target, start, withoutCompaction))
		}
		t.servers[0].uploadDebuginfo(file)

		for i, programs := range capturedPrograms(openCorpus(b.corpus)) {
			from, service := programs[0], serviceName(uint64(i))
			unnamed := file.place(from)
			sides := []*profile{unnamed, t.servers[0].withNames(unnamed, service+"-probe", start.Add(-time.Hour))}
			b.say("%s: %d addresses, %d functions", service, len(unnamed.locations), len(sides[1].functions))
			for side, s := range t.servers {
				parallel(8, upTo(*pods**ticks), func(n int) {
					p, r := *sides[side], randomFor(b.seed, service, fmt.Sprint(n))
					for range *samples {
						p.samples = append(p.samples, sample{stack: from.stacks[from.draw(r)], values: []int64{1, cpuPeriod}})
					}
					at := start.Add(time.Duration(n / *pods)*usualInterval + time.Millisecond)
					s.push(time.Time{}, upload{series: cpuSeries(service, n%*pods), pprof: encode(&p, variation{}), at: at})
				})
				s.checkAccepted()
			}
		}

		queries := []query{
			{name: "flame graph, 1 service", method: flameGraph, service: serviceName(0), start: start, end: end},
			{name: "flame graph, all services", method: flameGraph, start: start, end: end},
		}
		t.compareNames("heads", queries)
		t.eachOwn(func(_ int, s *server) { s.restart() })
		t.compareNames("blocks", queries)
		b.say("\n%s", t.figures.markdown("addresses", "names"))
	}
}

func cpuSeries(service string, pod int) *series {
	return newSeries("__name__", "process_cpu", "service_name", service, "pod", fmt.Sprint("pod-", pod))
}

// compareNames measures the first query, and then all with warm caches. Both servers must show the same functions.
func (t *turns) compareNames(stage string, queries []query) {
	var functions [2]int
	first := queries[0]
	first.maxNodes = 1 << 20
	for side, s := range t.servers {
		s.settle()
		spent, replies := s.measureQuery(first, 1)
		t.figures.add(side, stage+": first "+first.name+": CPU ms", spent.cpuMS)
		functions[side] = must(replies[0].decode()).functions
	}
	if functions[0] != functions[1] {
		t.servers[0].bench.fail("WRONG %s: %d functions from addresses, %d from names", stage, functions[0], functions[1])
	}
	t.query(stage, queries, false)
}

// uploadDebuginfo prints the cost of an upload, which includes the conversion.
func (s *server) uploadDebuginfo(file *executable) {
	base, id, body := s.urlOf("distributor")+debuginfoService, file.code.buildID, must(os.ReadFile(file.path))
	s.client.http.Timeout = 10 * time.Minute
	idleMiB := s.sumOverProcesses((*process).residentMiB)
	spent := s.measure(func() {
		must(s.client.send(base+"ShouldInitiateUpload", typeJSON, fmt.Appendf(nil, `{"file": {"gnuBuildId": %q}}`, id)))
		must(s.client.send(base+"Upload/"+id, "application/octet-stream", body))
		must(s.client.send(base+"UploadFinished", typeJSON, fmt.Appendf(nil, `{"gnuBuildId": %q}`, id)))
	})
	list := must(must(s.client.send(base+"ListDebuginfo", typeProto, nil)).body())
	var err error
	stored := parseMessage(list, &err).message(1)
	check(err)
	s.bench.say("upload of %s, %.0f MB: %v at the peak, %.0f MiB before; the table has %.1f MB, from %s", file.path,
		float64(len(body))/1e6, spent, idleMiB, float64(stored.number(102))/1e6, stored.last(100).data)
}

// withNames returns a copy of a profile without samples, with the names that the server has for its addresses.
func (s *server) withNames(unnamed *profile, service string, at time.Time) *profile {
	probe := *unnamed
	for l := range probe.locations {
		probe.samples = append(probe.samples, sample{stack: []int{l}, values: []int64{1, cpuPeriod}})
	}
	s.push(time.Time{}, upload{series: cpuSeries(service, 0), pprof: encode(&probe, variation{}), at: at.Add(time.Millisecond)})
	var export *profile
	s.await("names in the export", time.Minute, time.Second, func() bool {
		r := s.ask(query{method: exportPprof, service: service, start: at, end: at.Add(time.Second)})
		check(r.err)
		export = must(decodeProfile(must(r.body())))
		return len(export.functions) > 0
	})
	lines := map[uint64][]line{}
	for _, l := range export.locations {
		m := export.mappings[l.mapping]
		lines[l.address-m.start+m.offset] = l.lines
	}
	named, code := *unnamed, unnamed.mappings[0]
	code.has = [4]bool{true, true, true, true}
	named.mappings, named.functions, named.locations = []mapping{code}, export.functions, nil
	for _, l := range unnamed.locations {
		if l.lines = lines[l.address-code.start+code.offset]; len(l.lines) == 0 {
			abortf("the address %#x has no name", l.address)
		}
		named.locations = append(named.locations, l)
	}
	return &named
}
