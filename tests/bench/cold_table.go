package main

import (
	"cmp"
	"fmt"
	"math"
	"regexp"
)

// A coldTable prints what queries cost after a restart. The server reads its bucket through an S3 server that counts.
type coldTable struct {
	coldOptions
	server *server
	bucket *countingS3
	// factor calculates the CPU of 1,000 services from that of the fleet.
	factor float64
}

type coldOptions struct {
	only *regexp.Regexp
	// oneByOne sends the requests of a page one after another, and prints each.
	oneByOne bool
	// trace prints each round trip.
	trace bool
}

// A coldRow has the queries of one action of a user.
type coldRow struct {
	name    string
	queries []query
	// isRepeated sends the queries again without a restart, for a row of its own.
	isRepeated bool
	// ofOneService says that the cost does not grow with the fleet.
	ofOneService bool
	verify       func(reply) (remark string, err error)
}

// newColdTable starts the stopped server.
func newColdTable(s *server, options coldOptions, services int) *coldTable {
	t := &coldTable{coldOptions: options, server: s, bucket: &countingS3{dir: s.bucketDir(), clock: s.bench.clock}, factor: 1000 / float64(services)}
	if options.trace {
		t.bucket.onRound = s.bench.printRound
	}
	t.bucket.serve(s)
	s.bench.say("\n%s", tableHead("cold query", "CPU ms", "calculated for 1,000 services, s", "MB", "requests", "rounds", "wait s", "MiB", "answer"))
	spent := s.measure(func() { s.start(withoutCompaction) })
	t.print("start", expense{spent, t.bucket.soFar()}, math.NaN(), "-")
	return t
}

func (t *coldTable) ask(row coldRow) {
	if !t.only.MatchString(row.name) {
		return
	}
	if t.oneByOne {
		row.queries = oneByOne(row.queries)
	}
	t.server.restart()
	t.measure(row, row.name)
	if row.isRepeated {
		t.measure(row, row.name+", again")
	}
}

// measure prints the expense of a row, and below it the requests that are wrong or, if they are sent one by one, notable.
func (t *coldTable) measure(row coldRow, name string) {
	all, replies := t.server.measurePage(t.bucket, row.queries)
	factor := t.factor
	if row.ofOneService {
		factor = 1
	}
	ofRow := "right"
	verdicts := make([]verdict, len(replies))
	for i, r := range replies {
		verdicts[i] = row.judge(r.reply)
		if !verdicts[i].isRight {
			t.server.bench.failed.Store(true)
			ofRow = "WRONG"
		}
	}
	if len(replies) == 1 {
		t.print(name, all, factor, verdicts[0].text)
		return
	}
	t.print(name, all, factor, ofRow)
	for i, r := range replies {
		request := "- " + cmp.Or(r.query.name, string(r.query.method))
		if t.oneByOne && (r.added.isNotable() || !verdicts[i].isRight) {
			t.print(request, r.added, factor, verdicts[i].text)
		} else if !verdicts[i].isRight {
			t.server.bench.say("%s", tableRow(request, "-", "-", "-", "-", "-", "-", "-", verdicts[i].text))
		}
	}
}

type verdict struct {
	text    string
	isRight bool
}

func (row coldRow) judge(r reply) verdict {
	remark, err := row.verify(r)
	switch {
	case r.err != nil:
		return verdict{text: fmt.Sprintf("REFUSED: %v", r.err)}
	case err != nil:
		return verdict{text: fmt.Sprintf("WRONG: %v", err)}
	case remark != "":
		return verdict{text: "right; " + remark, isRight: true}
	}
	return verdict{text: "right", isRight: true}
}

func (t *coldTable) print(name string, e expense, factor float64, verdict string) {
	t.server.bench.say("%s", tableRow(name, figure(e.cpuMS), figure(e.cpuMS*factor/1e3), figure(float64(e.bytes)/1e6),
		fmt.Sprint(e.requests), fmt.Sprint(e.rounds), figure(e.waitMS()/1e3), figure(e.peakMiB), verdict))
}
