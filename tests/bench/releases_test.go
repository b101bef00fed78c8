package main

import (
	"io"
	"math"
	"math/rand/v2"
	"net/http"
	"testing"
)

func TestASlowerProgramAddsATenthToOneFunction(t *testing.T) {
	usual := capturedPrograms(openCorpus(""))[0][kindCPU]
	slower, cause := usual.slowedDown(rand.New(rand.NewPCG(1, 1)))
	last := len(usual.stacks)
	if ratio := slower.cumulative[last] / usual.cumulative[last-1]; len(slower.stacks) != last+1 || math.Abs(ratio-1.1) > 1e-9 {
		t.Errorf("%d more stacks, %f times the weight", len(slower.stacks)-last, ratio)
	}
	if leaf := slower.functions[slower.locations[slower.stacks[last][0]].lines[0].function].name; leaf != cause {
		t.Errorf("the work is in %s, want %s", leaf, cause)
	}
}

func TestOnlyTheFindingsOfTheSlowServicesAreRight(t *testing.T) {
	r := &releases{causes: []string{"f"}, slowServices: 1}
	right, other := finding{serviceName(0), "f", "1.1.0", "a sentence"}, finding{serviceName(0), "g", "1.1.0", ""}
	for i, found := range [][]finding{{right}, {}, {other}, {right, other}} {
		b := &bench{out: io.Discard}
		if r.checkFindings(b, found); b.failed.Load() != (i > 0) {
			t.Errorf("%v: failed = %v", found, b.failed.Load())
		}
	}
}

func TestARolloutWithoutAFindingFailsTheRun(t *testing.T) {
	checkRun(t, "rollout -services 1 -pods 1 -url "+fakeServer(t, http.StatusOK, "{}"), 1, "WRONG team-0/service-0 1.1.0 has no finding")
}
