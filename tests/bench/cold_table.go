package main

import (
	"fmt"
	"math"
	"regexp"
)

// A coldTable prints what queries cost after a restart. The server reads its bucket through an S3 server that counts.
type coldTable struct {
	server *server
	bucket *countingS3
	only   *regexp.Regexp
	// factor calculates the CPU of 1,000 services from that of the fleet.
	factor float64
}

// A coldRow has the queries of one action of a user.
type coldRow struct {
	name string
	// queries are sent one after another, so that the cost of each is known.
	queries []query
	// again follows without a restart, and gets a row of its own.
	again []query
	// ofOneService says that the cost does not grow with the fleet.
	ofOneService bool
	verify       func(reply) (remark string, err error)
}

// A coldResult is a line of the table.
type coldResult struct {
	name    string
	spent   cost
	reads   bucketReads
	verdict string
}

// notableCPUMS is the cost from which a request of a page has a line of its own.
const notableCPUMS = 5

// newColdTable starts the stopped server.
func newColdTable(s *server, only *regexp.Regexp, services int) *coldTable {
	t := &coldTable{server: s, bucket: &countingS3{dir: s.bucketDir(), clock: s.bench.clock}, only: only, factor: 1000 / float64(services)}
	t.bucket.serve(s)
	s.bench.say("\n%s", tableHead("cold query", "CPU ms", "calculated for 1,000 services, s", "MB", "requests", "rounds", "MiB", "answer"))
	spent := s.measure(func() { s.start(withoutCompaction) })
	t.print(coldResult{name: "start", spent: spent, reads: t.bucket.soFar(), verdict: "-"}, math.NaN())
	return t
}

func (t *coldTable) ask(row coldRow) {
	if !t.only.MatchString(row.name) {
		return
	}
	t.server.restart()
	t.measure(row, row.name, row.queries)
	if row.again != nil {
		t.measure(row, row.name+", again", row.again)
	}
}

// measure prints the sum of some queries, and below it those that are notable or wrong.
func (t *coldTable) measure(row coldRow, name string, queries []query) {
	sum := coldResult{name: name, verdict: "right"}
	var details []coldResult
	for _, q := range queries {
		one, isRight := t.measureOne(row, q)
		sum.spent = sum.spent.plus(one.spent)
		sum.reads.bytes += one.reads.bytes
		sum.reads.requests += one.reads.requests
		sum.reads.rounds += one.reads.rounds
		if !isRight {
			t.server.bench.failed.Store(true)
			sum.verdict = "WRONG"
		}
		if len(queries) == 1 {
			sum.verdict = one.verdict
		} else if !isRight || one.spent.cpuMS >= notableCPUMS {
			details = append(details, one)
		}
	}
	factor := t.factor
	if row.ofOneService {
		factor = 1
	}
	t.print(sum, factor)
	for _, one := range details {
		t.print(one, factor)
	}
}

func (t *coldTable) measureOne(row coldRow, q query) (result coldResult, isRight bool) {
	s := t.server
	var r reply
	result.name = "- " + q.name
	result.spent = s.measure(func() {
		result.reads = t.bucket.count(s, func() { r = s.ask(q) })
	})
	remark, err := row.verify(r)
	switch {
	case r.err != nil:
		result.verdict = fmt.Sprintf("REFUSED: %v", r.err)
	case err != nil:
		result.verdict = fmt.Sprintf("WRONG: %v", err)
	case remark != "":
		result.verdict = "right; " + remark
	default:
		result.verdict = "right"
	}
	return result, r.err == nil && err == nil
}

func (t *coldTable) print(r coldResult, factor float64) {
	t.server.bench.say("%s", tableRow(r.name, figure(r.spent.cpuMS), figure(r.spent.cpuMS*factor/1e3), figure(float64(r.reads.bytes)/1e6),
		fmt.Sprint(r.reads.requests), fmt.Sprint(r.reads.rounds), figure(r.spent.peakMiB), r.verdict))
}
