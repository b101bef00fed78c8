package main

import (
	"slices"
	"testing"
	"time"
)

func TestARealServiceHasManyFunctionsOfItsOwn(t *testing.T) {
	f := newRealFleet(openCorpus(""), 1)
	for number := range f.programs {
		all, own := f.countFunctions(number, realPods*realEvents*int(time.Hour/usualInterval))
		if all < 1500 || own < all*45/100 {
			t.Errorf("program %d has %d functions, %d of them its own", number, all, own)
		}
	}
	for _, k := range (&shape{real: true}).kinds() {
		u := f.upload(recording{pod: pod{deploy: lastDeploy}, start: testEnd, duration: usualInterval, events: realEvents}, k)
		p, err := decodeProfile(inflate(t, u))
		if err != nil || p.storedTypes() != streamKinds[k].types {
			t.Errorf("%s: %v, or other types than %d", u.series.name, err, streamKinds[k].types)
		}
	}
	t.Log(f.describe(216000), f.describe(8400))
}

// Fill replaces the bytes of names, and does not sort rows again.
func TestRenamedLabelsKeepTheirLengthAndOrder(t *testing.T) {
	original := podsOfDay(0, busy)
	for _, service := range []uint64{1, 149, 150, 5900} {
		for _, back := range []uint64{0, 108} {
			for _, a := range original {
				copyOfA := realLabels(pod{service, a.slot, a.deploy - back})
				if !slices.EqualFunc(realLabels(a), copyOfA, func(x, y string) bool { return len(x) == len(y) }) {
					t.Fatalf("%v becomes %v", realLabels(a), copyOfA)
				}
				for _, b := range original {
					copyOfB := realLabels(pod{service, b.slot, b.deploy - back})
					for i, name := range copyOfA {
						isSorted := name == "instance" || name == "pod" || name == "version"
						if isSorted && (realLabels(a)[i+1] < realLabels(b)[i+1]) != (copyOfA[i+1] < copyOfB[i+1]) {
							t.Errorf("%s and %s have changed their order", copyOfA[i+1], copyOfB[i+1])
						}
					}
				}
			}
		}
	}
}
