package main

import (
	"encoding/json"
	"io"
	"math"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// The uploads of Java are left out, because only the JDK counts their samples.
func TestTheRecordedUploadsHaveTheRecordedSums(t *testing.T) {
	const dir = "../recordings/truth"
	var measured []measuredService
	check(json.Unmarshal(must(os.ReadFile(filepath.Join(dir, "truth.json"))), &measured))
	for _, m := range measured {
		if m.Runtime == "java" {
			continue
		}
		uploads := parseUploads(inflated(must(os.ReadFile(filepath.Join(dir, m.Service+".jsonl.gz")))))
		cpu, span := sentCPU(webRuntime{timeIsEnd: m.Runtime == "node"}, uploads, "")
		if math.Abs(cpu.Seconds()-m.SentSeconds) > 1e-6 || span.from.UnixMilli() != m.FromMs || span.until.UnixMilli() != m.UntilMs {
			t.Errorf("got %v from %v until %v, want %+v", cpu, span.from, span.until, m)
		}
	}
}

func TestCPUTimeIsInterpolatedWithinItsReadings(t *testing.T) {
	readings := cpuReadings{{testEnd, time.Second}, {testEnd.Add(10 * time.Second), 3 * time.Second}}
	for after, want := range map[time.Duration]time.Duration{-time.Hour: time.Second, 5 * time.Second: 2 * time.Second, time.Hour: 3 * time.Second} {
		if got := readings.at(testEnd.Add(after)); got != want {
			t.Errorf("after %v: got %v, want %v", after, got, want)
		}
	}
}

func TestAViewMayDifferFromTheSDKByTwoPerCent(t *testing.T) {
	fake := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodGet {
			io.WriteString(w, `{"seconds": 200, "rows": [{"name": "go-job", "total": 0.05}]}`)
			return
		}
		io.WriteString(w, `{"groups": [{"labels": [{"name": "service_name", "value": "go-job"}], "summary": {"rangeMean": 1e8, "rangeSeconds": 100}}]}`)
	}))
	defer fake.Close()
	s := &server{target: target{url: fake.URL}, bench: &bench{clock: systemClock{}}, client: newClient("")}
	firstPage, costs := s.firstPageSeconds(testEnd, testEnd), s.costsSeconds(testEnd, testEnd)
	for _, c := range []struct {
		service string
		sent    float64
		wrong   int
	}{{"go-job", 10.1, 0}, {"go-job", 10.3, 2}, {"go-job", 0, 2}, {"absent", 1, 2}, {"absent", 0, 0}} {
		var out strings.Builder
		b := &bench{out: &out}
		reportTruth(b, []measuredService{{Service: c.service, SentSeconds: c.sent}}, firstPage, costs)
		if strings.Count(out.String(), "WRONG") != c.wrong || b.failed.Load() != (c.wrong > 0) {
			t.Errorf("%+v:\n%s", c, &out)
		}
	}
}

func TestWrongUsageOfTruthIsExplained(t *testing.T) {
	checkRun(t, "truth -binary x -runtimes go,cobol", 2, `unknown name "cobol"`)
	checkRun(t, "truth -binary x -duration 5s", 1, "at least a minute")
}
