package main

import (
	"flag"
	"slices"
	"time"
)

const (
	// evaluationInterval is the default of the server.
	evaluationInterval = 5 * time.Minute
	// reportWithin is the time after a deploy in which its regression must be reported.
	reportWithin = 15 * time.Minute
	// podReplacement is the time between the starts of two pods in a rolling deploy.
	podReplacement = 30 * time.Second
)

func declareRollout(flags *flag.FlagSet) func(*bench) {
	slow := countFlag(flags, "services", 6, "services that get slower; as many others get a harmless deploy")
	pods := countFlag(flags, "pods", 3, "pods of a service")
	return func(b *bench) {
		r := newReleases(b, 2**slow, *pods, *slow)
		s := b.newServer(b.target, b.clock.now().Add(-2*time.Hour), withCompaction)
		b.say("# %d of %d services with %d pods each get %.0f %% slower; %v", *slow, r.services, r.pods, 100*slowdown, s)
		r.rollOut(s)
	}
}

// rollOut pushes an hour of the past, and then in real time. The deploys follow the first evaluation, which analyses
// every service anyway. They are spread over an interval, because the delay depends on their time within it.
func (r *releases) rollOut(s *server) {
	b, tick := s.bench, s.bench.clock.now().Truncate(r.interval)
	first := tick.Add(evaluationInterval + r.interval)
	deployOf := func(service uint64) time.Time {
		offset := evaluationInterval * time.Duration(service%r.slowServices) / time.Duration(r.slowServices)
		return first.Add(offset.Truncate(r.interval))
	}
	r.push(s, r.podsAt(0), tick.Add(-time.Hour), tick, r.interval)
	s.checkAccepted()
	b.say("\n%s", tableHead("deploy", "reported after", "finding"))
	var found []finding
	reported, end := map[uint64]bool{}, deployOf(r.slowServices-1).Add(reportWithin)
	for ; len(reported) < int(r.slowServices) && !tick.After(end); tick = tick.Add(r.interval) {
		sleepUntil(b.clock, tick)
		pods := r.podsAt(0)
		for i, p := range pods {
			if tick.After(deployOf(p.service).Add(time.Duration(p.slot) * podReplacement)) {
				pods[i].deploy = 1
			}
		}
		r.push(s, pods, tick, tick.Add(r.interval), r.interval)
		found = s.findings()
		for service := range r.slowServices {
			at, delay := slices.IndexFunc(found, r.expected(service).matches), b.clock.now().Sub(deployOf(service))
			if at < 0 || reported[service] {
				continue
			}
			reported[service] = true
			b.say("%s", tableRow(deployOf(service).UTC().Format(time.TimeOnly), delay.Round(time.Second).String(), found[at].Summary))
			if delay > reportWithin {
				b.fail("WRONG %s is reported after more than %v", serviceName(service), reportWithin)
			}
		}
	}
	r.checkFindings(b, found)
}
