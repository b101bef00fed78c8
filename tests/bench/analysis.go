package main

import (
	"flag"
	"os"
	"slices"
	"syscall"
	"time"
)

// declareAnalysis measures the requests that need more than a merge, on the same blocks for one or two builds.
func declareAnalysis(flags *flag.FlagSet) func(*bench) {
	pods := countFlag(flags, "pods", 3, "pods of the service")
	every := flags.Duration("every", 30*time.Second, "time between two profiles of a pod")
	runs := countFlag(flags, "runs", 3, "runs, of which the median is printed")
	targets := declareAgainst(flags)
	return func(b *bench) {
		b.flags = append(b.flags, "-regressions.enabled=false")
		all, end := targets(b.target), b.dataEnd()
		if slices.ContainsFunc(all, func(t target) bool { return t.url != "" }) || *every < time.Second {
			abortf("this scenario restarts the server, so it needs -binary; -every must be at least 1s")
		}
		servers := storeTwoDays(b, all, newReleases(b, 1, *pods, 1), *every, end)
		last := func(length time.Duration, method method) query {
			return query{name: string(method), method: method, service: serviceName(0), start: end.Add(-length), end: end, asJSON: true}
		}
		ask := func(s *server, q query) cost { return first(s.measureQuery(q, 1)) }
		requests := []struct {
			name string
			run  func(*server) cost
		}{
			{"render, 1 h", func(s *server) cost { return ask(s, last(time.Hour, render)) }},
			{"comparison of two hours", func(s *server) cost { return ask(s, last(2*time.Hour, compareHalves)) }},
			{"comparison of two days", func(s *server) cost { return ask(s, last(2*day, compareHalves)) }},
			{"analysis of 3 h", func(s *server) cost { return first(s.analyse(last(analysedLength, ""), usualSubjects)) }},
			{"analysis of a day", func(s *server) cost { return first(s.analyse(last(day, ""), usualSubjects)) }},
			{"export of 6 h as Arrow", func(s *server) cost { return first(s.export(last(6*time.Hour, ""))) }},
		}
		t := turns{servers: servers}
		for run := range *runs {
			for _, request := range requests {
				for side, s := range t.order(run) {
					s.restart()
					t.figures.add(side, request.name+": cold CPU ms", request.run(s).cpuMS)
					t.figures.add(side, request.name+": warm CPU ms", request.run(s).cpuMS)
				}
			}
		}
		var names []string
		for _, s := range servers {
			names = append(names, s.String())
		}
		b.say("\n%s", t.figures.markdown(names...))
	}
}

// storeTwoDays has the last server store and compact a service that gets slower two hours before the end. The other one
// gets a copy of its bucket, so it can be a later version.
func storeTwoDays(b *bench, targets []target, r *releases, every time.Duration, end time.Time) (servers []*server) {
	start, deploy := end.Add(-2*day), end.Add(-2*time.Hour)
	for _, t := range targets {
		servers = append(servers, b.newServer(t, start, withoutCompaction))
	}
	writer := servers[len(servers)-1]
	r.store(writer, r.podsOf(1, 0), start, deploy, every, 2*time.Hour)
	r.store(writer, r.podsOf(1, 1), deploy, end, every, 2*time.Hour)
	writer.checkAccepted()
	writer.compactFully()
	b.say("# %v; %s", writer.ledger.totals(), byLevel(must(writer.blocks())))
	for _, s := range servers[:len(servers)-1] {
		s.stop(syscall.SIGTERM)
		check(os.RemoveAll(s.dir))
		check(os.CopyFS(s.bucketDir(), os.DirFS(writer.bucketDir())))
		s.ledger.add(writer.ledger.records(), 0, 0, nil)
		s.start(withoutCompaction)
	}
	return servers
}

func first[A, B any](a A, _ B) A { return a }
