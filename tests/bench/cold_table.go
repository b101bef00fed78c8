package main

import (
	"fmt"
	"math"
	"net/http/httptest"
	"regexp"
	"strings"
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
	// rounds are sent one after another, and the queries of a round together.
	rounds [][]query
	// again follows without a restart, and gets a row of its own.
	again [][]query
	// ofOneService says that the cost does not grow with the fleet.
	ofOneService bool
	verify       func(reply) (remark string, err error)
}

func together(queries ...query) [][]query { return [][]query{queries} }

// newColdTable starts the stopped server.
func newColdTable(s *server, only *regexp.Regexp, services int) *coldTable {
	t := &coldTable{server: s, bucket: &countingS3{dir: s.bucketDir()}, only: only, factor: 1000 / float64(services)}
	listener := httptest.NewServer(t.bucket)
	s.bench.onClose(func() { listener.Listener.Close() })
	s.storeFlags = append(s3Flags(listener.Listener.Addr().String(), t.bucket.dir), "-ingester.log-copy=none")
	s.bench.say("\n%s", tableHead("cold query", "CPU ms", "calculated for 1,000 services, s", "MB", "requests", "rounds", "MiB", "answer"))
	spent := s.measure(func() { s.start(withoutCompaction) })
	t.print("start", spent, math.NaN(), math.NaN(), "-")
	return t
}

func (t *coldTable) ask(row coldRow) {
	if !t.only.MatchString(row.name) {
		return
	}
	t.server.restart()
	t.measure(row, row.name, row.rounds)
	if row.again != nil {
		t.measure(row, row.name+", again", row.again)
	}
}

func (t *coldTable) measure(row coldRow, name string, rounds [][]query) {
	s := t.server
	t.bucket.requests.Store(0)
	t.bucket.bytes.Store(0)
	var replies []reply
	var roundTrips int
	spent := s.measure(func() {
		roundTrips = t.bucket.rounds(s, func() {
			for _, queries := range rounds {
				round := make([]reply, len(queries))
				parallel(len(queries), upTo(len(queries)), func(i int) { round[i] = s.ask(queries[i]) })
				replies = append(replies, round...)
			}
		})
	})
	verdict := []string{"right"}
	for _, r := range replies {
		remark, err := row.verify(r)
		switch {
		case r.err != nil:
			verdict[0] = fmt.Sprintf("REFUSED: %v", r.err)
		case err != nil:
			verdict[0] = fmt.Sprintf("WRONG %s: %v", r.query.method, err)
		case remark != "":
			verdict = append(verdict, remark)
		}
	}
	if verdict[0] != "right" {
		s.bench.failed.Store(true)
	}
	calculatedMS := spent.cpuMS
	if !row.ofOneService {
		calculatedMS *= t.factor
	}
	t.print(name, spent, calculatedMS, float64(roundTrips), strings.Join(verdict, "; "))
}

func (t *coldTable) print(name string, spent cost, calculatedMS, roundTrips float64, verdict string) {
	t.server.bench.say("%s", tableRow(name, figure(spent.cpuMS), figure(calculatedMS/1e3), figure(float64(t.bucket.bytes.Load())/1e6),
		fmt.Sprint(t.bucket.requests.Load()), figure(roundTrips), figure(spent.peakMiB), verdict))
}
