package main

import (
	"encoding/json"
	"fmt"
	"math"
)

// A reply is the response to a query.
type reply struct {
	query query
	response
	err       error
	latencyMS float64
}

// An answer is what is checked of a reply.
type answer struct {
	// figure is the total of the values, or the length of a list.
	figure int64
	// functions is the number of names in a flame graph.
	functions int
}

// incomplete returns the error of a reply that has failed or is partial.
func (r reply) incomplete() error {
	if missing := r.header.Get("X-Flamestore-Missing"); missing != "" {
		return fmt.Errorf("the answer is partial, and lacks %s", missing)
	}
	return r.err
}

func (r reply) decode() (answer, error) {
	if r.err != nil {
		return answer{}, r.err
	}
	body, err := r.body()
	if err != nil {
		return answer{}, err
	}
	if r.query.asJSON || r.query.method == render {
		return decodeJSON(body)
	}
	return decodeProto(r.query.method, body)
}

// unmarshal decodes a reply in JSON.
func (r reply) unmarshal(into any) error {
	if r.err != nil {
		return r.err
	}
	body, err := r.body()
	if err != nil {
		return err
	}
	return json.Unmarshal(body, into)
}

// A costReport is the answer of /api/v1/costs. Its costs are means over its seconds.
type costReport struct {
	Total, Seconds float64
	EarlierTotal   float64
	RoundedMS      []int64
	Matched        int
	Rows           []struct {
		Name        string
		Self, Total float64
	}
}

// decodeJSON knows the methods that are sent as JSON. An answer has only some of these fields.
func decodeJSON(body []byte) (answer, error) {
	var a struct {
		Names      []string
		LabelsSet  []struct{}
		Series     []struct{ Points []struct{ Value float64 } }
		Groups     []struct{ Summary struct{ Sum float64 } }
		Flamegraph struct {
			Names []string
			Total int64 `json:",string"`
		}
		Flamebearer struct{ NumTicks int64 }
		Left, Right struct{ Sum int64 }
	}
	err := json.Unmarshal(body, &a)
	figure := int64(len(a.Names)+len(a.LabelsSet)) + a.Flamegraph.Total + a.Flamebearer.NumTicks + a.Left.Sum + a.Right.Sum
	for _, g := range a.Groups {
		figure += int64(g.Summary.Sum)
	}
	for _, s := range a.Series {
		for _, p := range s.Points {
			figure += int64(p.Value)
		}
	}
	return answer{figure, len(a.Flamegraph.Names)}, err
}

func decodeProto(method method, body []byte) (a answer, err error) {
	switch m := parseMessage(body, &err); method {
	case flameGraph, spanProfile:
		graph := m.message(1)
		a = answer{int64(graph.number(3)), len(graph.strings(1))}
	case diffHalves:
		graph := m.message(1)
		a.figure = int64(graph.number(5) + graph.number(6))
	case timeSeries:
		for _, series := range m.messages(1) {
			for _, point := range series.messages(2) {
				a.figure += int64(math.Float64frombits(point.number(1)))
			}
		}
	case exportPprof:
		for _, sample := range m.messages(2) {
			for _, value := range sample.numbers(2) {
				a.figure += int64(value)
			}
		}
	case profileTypes:
		a.figure = int64(len(m.messages(1)))
	case podValues:
		a.figure = int64(len(m.strings(1)))
	case listSeries:
		a.figure = int64(len(m.messages(2)))
	}
	return a, err
}

// verifySides compares the sum of each side of a recorded comparison with the expected one.
func verifySides(r reply, expected func(side query) int64) error {
	if err := r.incomplete(); err != nil {
		return err
	}
	var got struct{ Left, Right struct{ Sum int64 } }
	if err := r.unmarshal(&got); err != nil {
		return err
	}
	left, right := r.query.recorded.sides()
	if wantLeft, wantRight := expected(left), expected(right); got.Left.Sum != wantLeft || got.Right.Sum != wantRight {
		return fmt.Errorf("the sides have %d and %d, want %d and %d", got.Left.Sum, got.Right.Sum, wantLeft, wantRight)
	}
	return nil
}

// boundsMS returns the times of the first and the last profile that an answer can have.
func (q query) boundsMS() (start, end int64) {
	start = q.start.UnixMilli()
	if q.method == timeSeries {
		start -= q.step.Milliseconds() // a point has the profiles of the step before it
	}
	return start, q.end.UnixMilli()
}

// expected returns the figure of the right answer, with or without the pushes that failed.
func (q query) expected(records []record, withFailed bool) (figure int64) {
	start, end := q.boundsMS()
	seen := map[[3]string]bool{}
	once := func(key [3]string, entries int) {
		if !seen[key] {
			seen[key] = true
			figure += int64(entries)
		}
	}
	for i := range records {
		switch r := &records[i]; {
		case r.timeMS < start || r.timeMS > end || r.failed && !withFailed:
		case q.service != "" && q.service != r.series.service:
		case q.method == profileTypes:
			once([3]string{r.series.name}, r.types)
		case q.method == podValues:
			once([3]string{r.series.pod}, 1)
		case q.method == listSeries && q.byServices:
			once([3]string{r.series.service, r.series.name}, r.types)
		case q.method == listSeries:
			once([3]string{r.series.service, r.series.name, r.series.pod}, r.types)
		case q.method == spanProfile:
			if r.span == q.span {
				figure += r.inSpan
			}
		case q.function != "":
			figure += r.inFunction
		default:
			figure += r.cpuNanos
		}
	}
	return figure
}

// verify reports whether a reply has all acknowledged profiles, and none that were not sent. If not, the run fails.
func (s *server) verify(r reply) bool {
	got, err := r.decode()
	if err != nil {
		s.bench.fail("WRONG %s: %v", r.query.name, err)
		return false
	}
	records := s.ledger.records()
	want := r.query.expected(records, false)
	if got.figure < want || got.figure > want && got.figure > r.query.expected(records, true) {
		s.bench.fail("WRONG %s: got %d, want %d", r.query.name, got.figure, want)
		return false
	}
	return true
}
