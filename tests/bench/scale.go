package main

import (
	"cmp"
	"flag"
	"fmt"
	"math/rand/v2"
	"strings"
	"syscall"
	"time"
)

const (
	// scaleHistory is stored in blocks, and scaleRecent after it in the ingesters.
	scaleHistory = 12 * time.Hour
	scaleRecent  = 5 * time.Minute
	inProgress   = "pyroscope_query_frontend_queries_in_progress"
)

// A spread is the result of the same queries with some number of queriers and store-gateways.
type spread struct {
	// cpuMS has the processes of each role.
	cpuMS map[string][]float64
	// slots is the largest number of queries that the queriers ran at the same time.
	slots     float64
	latencies latencies
}

func declareScale(flags *flag.FlagSet) func(*bench) {
	services := countFlag(flags, "services", 120, "services")
	pods := countFlag(flags, "pods", 2, "pods of a service")
	every := flags.Duration("every", time.Minute, "time between two profiles of a pod in the blocks")
	many := countFlag(flags, "processes", 4, "queriers and store-gateways to compare with one of each")
	clients := countFlag(flags, "c", 64, "concurrent queries")
	count := countFlag(flags, "n", 3000, "queries")
	return func(b *bench) {
		if b.url != "" || *every < time.Second {
			abortf("this scenario restarts the server, so it needs -binary; -every must be at least 1s")
		}
		r, end := newReleases(b, *services, *pods, 0), b.dataEnd()
		r.memory = false // the queries ask only for CPU
		target := b.target
		target.ingesters, target.queriers, target.storeGateways = 0, 0, 1
		target.flags = append(target.flags, "-regressions.enabled=false")
		s := b.newServer(target, end.Add(-scaleHistory), withoutCompaction)
		r.store(s, r.podsAt(0), end.Add(-scaleHistory), end, *every, time.Hour)
		s.checkAccepted()
		s.compactFully()
		b.say("# %d services, %d pods each: %v; %s", *services, *pods, s.ledger.totals(), byLevel(must(s.blocks())))

		var spreads []spread
		for _, processes := range []int{1, *many} {
			s.stop(syscall.SIGTERM)
			s.ingesters, s.queriers, s.storeGateways = cmp.Or(b.ingesters, 1), processes, processes
			s.start(withoutCompaction)
			r.push(s, r.podsAt(0), end, end.Add(scaleRecent), r.interval)
			end = end.Add(scaleRecent)
			spreads = append(spreads, s.spread(mixedQueries(rand.New(rand.NewPCG(b.seed, 0)), *count, *services, end), *clients))
		}
		reportSpreads(b, spreads, *many)
	}
}

// mixedQueries returns queries of six kinds, each time for another service and range.
func mixedQueries(r *rand.Rand, count, services int, end time.Time) (list []query) {
	for len(list) < count {
		length := []time.Duration{time.Hour, time.Hour, 3 * time.Hour, 6 * time.Hour}[r.IntN(4)]
		until := end.Add(-time.Duration(r.IntN(2)*r.IntN(6*3600)) * time.Second)
		from, step, service := until.Add(-length), max(time.Minute, length/75), serviceName(uint64(r.IntN(services)))
		one := func(method method, groupBy string) query {
			return query{name: string(method), method: method, service: service, start: from, end: until, step: step, groupBy: groupBy, asJSON: true}
		}
		list = append(list, one(flameGraph, ""), one(quantities, "pod"), one(podValues, ""))
		switch r.IntN(4) {
		case 0:
			list = append(list, servicesQuery("services", from, until), loadsQuery("loads", from, until, step))
		case 1:
			list = append(list, one(compareHalves, ""))
		}
	}
	return list[:count]
}

func (s *server) spread(queries []query, clients int) spread {
	found, replies := spread{cpuMS: map[string][]float64{}}, make([]reply, len(queries))
	var before []time.Duration
	for _, p := range s.processes {
		before = append(before, p.cpu())
	}
	done := make(chan struct{})
	go func() {
		defer close(done)
		parallel(clients, upTo(len(queries)), func(i int) { replies[i] = s.ask(queries[i]) })
	}()
	for running := true; running; {
		select {
		case <-done:
			running = false
		case <-time.After(time.Second):
			found.slots = max(found.slots, s.metricsOf("query-frontend").sum(inProgress))
		}
	}
	for i, p := range s.processes {
		role := strings.TrimRight(p.name, "-0123456789")
		found.cpuMS[role] = append(found.cpuMS[role], milliseconds(p.cpu()-before[i]))
	}
	for _, r := range replies {
		s.verify(r)
		found.latencies = append(found.latencies, r.latencyMS)
	}
	return found
}

func reportSpreads(b *bench, spreads []spread, many int) {
	b.say("\n%s", tableHead("CPU ms", "1 of each", fmt.Sprint(many, " of each"), "busiest to single"))
	var all [2]float64
	for _, role := range []string{"query-frontend", "querier", "store-gateway", "ingester"} {
		var cells [2][]string
		for side, spread := range spreads {
			for _, ms := range spread.cpuMS[role] {
				cells[side], all[side] = append(cells[side], figure(ms)), all[side]+ms
			}
		}
		ratio := quantile(spreads[1].cpuMS[role], 1) / quantile(spreads[0].cpuMS[role], 1)
		b.say("%s", tableRow(role, strings.Join(cells[0], ", "), strings.Join(cells[1], ", "), figure(ratio)))
	}
	share := func(side int) string { return figure(spreads[side].cpuMS["query-frontend"][0] / all[side]) }
	b.say("%s", tableRow("share of the query-frontend", share(0), share(1), ""))
	b.say("%s", tableRow("queries running at most", figure(spreads[0].slots), figure(spreads[1].slots), ""))
	b.say("%s", tableRow("latency", spreads[0].latencies.String(), spreads[1].latencies.String(), ""))
}
