package main

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

// instantClock advances only when something sleeps.
type instantClock struct{ elapsed atomic.Int64 }

func (c *instantClock) now() time.Time        { return testEnd.Add(time.Duration(c.elapsed.Load())) }
func (c *instantClock) sleep(d time.Duration) { c.elapsed.Add(int64(max(d, 0))) }

func checkRun(t *testing.T, args string, code int, texts ...string) {
	t.Helper()
	var out strings.Builder
	if got := run(strings.Fields(args), &out, &instantClock{}, nil); got != code {
		t.Errorf("%s: exit code %d, want %d:\n%s", args, got, code, &out)
	}
	for _, text := range texts {
		if !strings.Contains(out.String(), text) {
			t.Errorf("%s: the output lacks %q:\n%s", args, text, &out)
		}
	}
}

// fakeServer answers pushes with a status and stores nothing. It returns its URL.
func fakeServer(t *testing.T, pushStatus int, jsonAnswer string) string {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		io.Copy(io.Discard, r.Body)
		if strings.HasSuffix(r.URL.Path, "/Push") {
			w.WriteHeader(pushStatus)
		} else if r.Header.Get("Content-Type") != typeProto {
			io.WriteString(w, jsonAnswer)
		}
	}))
	t.Cleanup(server.Close)
	return server.URL
}

func TestWrongUsageIsExplained(t *testing.T) {
	checkRun(t, "", 2, "steady")
	checkRun(t, "push", 2, "either -binary or -url")
	checkRun(t, "push -binary x -steps flush,typo", 2, `unknown stage "typo"`)
	checkRun(t, "steady -binary x -memory 4GB", 2, "GiB")
	checkRun(t, "steady -binary x -pods 0", 2, "positive")
	checkRun(t, "history -binary x -every 7m", 1, "divide an hour")
	checkRun(t, "discovery -binary x -pods 5", 1, "at most -pods")
	checkRun(t, "questions -binary x -samples 5", 1, "at least 20")
	checkRun(t, "faults -binary x -roles querier,typo", 2, `unknown role "typo"`)
	checkRun(t, "faults -binary x -overload typo", 1, "first, only or none")
	checkRun(t, "tenants -url x", 1, "starts its own cluster")
	checkRun(t, "upkeep -url x", 1, "starts its own processes")
	checkRun(t, "upkeep -binary x -services 100,many", 2, "positive numbers")
	checkRun(t, "fleet -binary x -shape round", 1, `unknown shape "round"`)
}

func TestAServerThatLosesProfilesFailsTheRun(t *testing.T) {
	url := " -url " + fakeServer(t, http.StatusOK, "{}")
	checkRun(t, "query -size tiny -ticks 1 -n 1"+url, 1, "WRONG flame graph, all services: got 0", "cannot be restarted")
	checkRun(t, "fleet -shape spans -ticks 1"+url, 1, "WRONG span: got 0", "lacks Flamestore's API")
}

func TestSteadyCountsItsPushes(t *testing.T) {
	url := fakeServer(t, http.StatusOK, "{}")
	checkRun(t, "steady -services 5 -pool 2 -duration 5s -url "+url, 0, "push: 10 profiles", "0 refused, 0 not sent")
}

func TestAServerThatAcceptsNothingIsAnError(t *testing.T) {
	url := fakeServer(t, http.StatusServiceUnavailable, "{}")
	checkRun(t, "push -size tiny -ticks 1 -url "+url, 1, "has accepted nothing", "20 refused", "503")
}

func TestAServerWithOtherProfilesIsAnError(t *testing.T) {
	url := fakeServer(t, http.StatusOK, `{"labelsSet": [{}]}`)
	checkRun(t, "push -size tiny -ticks 1 -url "+url, 1, "already has profiles")
}

func TestAProgramThatEndsIsAnError(t *testing.T) {
	checkRun(t, "push -size tiny -ticks 1 -binary false -dir "+t.TempDir()+"/run", 1, "ERROR", "data and logs are in")
}
