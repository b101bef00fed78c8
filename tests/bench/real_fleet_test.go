package main

import (
	"slices"
	"testing"
	"time"
)

func TestARealServiceHasManyFunctionsOfItsOwn(t *testing.T) {
	t.Parallel()
	smallest := newTemplate(openCorpus("").profile("compiler", "cpu"), int(kindCPU))
	p := realProgram(smallest, realKinds[kindCPU].rare, randomFor(1))
	all, own := p.countFunctions(realPods*realEvents*int(time.Hour/usualInterval), randomFor(2))
	if all < 1500 || own < all/2 {
		t.Errorf("an hour has %d functions, %d of them own", all, own)
	}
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
