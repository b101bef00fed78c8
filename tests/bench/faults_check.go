package main

import (
	"fmt"
	"time"
)

const (
	tooLittle = "answers that lack pushes"
	tooMuch   = "answers with more than was pushed"
)

// A problem is a broken promise. Its kind is a plural, because the problems of a step are counted by kind.
type problem struct{ kind, detail string }

// An askedQuery is checked after its step, when the ledger also has the pushes that were in flight.
type askedQuery struct {
	reply
	settled    int // records of the ledger before the query began
	answeredAt time.Time
}

func checkAnswers(asked []askedQuery, records []record) (times latencies, problems []problem) {
	for _, a := range asked {
		times = append(times, a.latencyMS)
		for _, p := range a.check(records) {
			// The time is in the form of the logs of the server.
			p.detail = fmt.Sprintf("%s at %s: %s", a.query.name, a.answeredAt.UTC().Format("15:04:05.000"), p.detail)
			problems = append(problems, p)
		}
	}
	return times, problems
}

func (a askedQuery) check(records []record) []problem {
	got, err := a.decode()
	if err != nil {
		return []problem{{"failed queries", err.Error()}}
	}
	if a.header.Get("X-Flamestore-Partial") != "" {
		return []problem{{"partial answers", "without " + a.header.Get("X-Flamestore-Missing")}}
	}
	if a.query.matchers == probeMatchers {
		body, _ := a.body() // decode has read it
		self, err := selfByFrame(body)
		if err != nil {
			return []problem{{"failed queries", err.Error()}}
		}
		return checkProbes(self, records, a.settled)
	}
	if least := a.query.expected(records[:a.settled], false); got.figure < least {
		return []problem{{tooLittle, fmt.Sprintf("got %d, want at least %d", got.figure, least)}}
	}
	// No push is sent before the time of its profile, except for a millisecond that avoids a whole second.
	sent := a.query
	if latest := a.answeredAt.Add(time.Millisecond); latest.Before(sent.end) {
		sent.end = latest
	}
	if most := sent.expected(records, true); got.figure > most {
		return []problem{{tooMuch, fmt.Sprintf("got %d, want at most %d", got.figure, most)}}
	}
	return nil
}

func tooSlow(requests string, times latencies, limit time.Duration) (problems []problem) {
	for _, ms := range times {
		if ms > milliseconds(limit) {
			problems = append(problems, problem{fmt.Sprint(requests, " over ", limit), figure(ms) + " ms"})
		}
	}
	return problems
}

func failedPushes(before, after totals) (problems []problem) {
	for range after.refused - before.refused {
		problems = append(problems, problem{"failed pushes", after.lastRefusal.Error()})
	}
	return problems
}
