package main

import (
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"
)

var testEnd = time.Unix(1_700_006_400, 0)

func inflate(t *testing.T, u upload) []byte {
	t.Helper()
	b, err := gunzip(u.pprof.gzip(u.at, u.mapping))
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// examples returns some uploads of each generator.
func examples() map[string][]upload {
	corpus := openCorpus("")
	all := map[string][]upload{
		"dataset":  generate(corpus, size{4, 1, 1}, 1, testEnd).uploads,
		"invented": {newSyntheticService("service-0", 1).upload(0, 0, 250, testEnd)},
	}
	for name, shape := range shapes(1, false) {
		f := newFleet(shape, corpus, 1, testEnd)
		for _, p := range f.podsAt(f.length())[:2] {
			for _, k := range f.kinds() {
				all[name] = append(all[name], f.upload(p, k, f.length()))
			}
		}
	}
	return all
}

func TestPushedProfilesHaveTheRecordedTimeAndTotal(t *testing.T) {
	for name, uploads := range examples() {
		for _, u := range uploads {
			b := inflate(t, u)
			p, err := decodeProfile(b)
			at := int64(parseMessage(b, &err).number(9))
			if err != nil {
				t.Fatalf("%s: %v", name, err)
			}
			if at != u.at.UnixNano() || p.cpuNanos() != u.pprof.cpuNanos || (p.cpuNanos() > 0) != (u.series.name == "process_cpu") {
				t.Errorf("%s %s: time %d, total %d; want %v, %d", name, u.series.name, at, p.cpuNanos(), u.at, u.pprof.cpuNanos)
			}
		}
	}
}

// Figures of different days are comparable only while the data stays the same.
func TestGeneratedDataDoesNotChange(t *testing.T) {
	const want = "e27e43f3701252c2"
	all, hash := examples(), sha256.New()
	for _, name := range slices.Sorted(maps.Keys(all)) {
		for _, u := range all[name] {
			hash.Write(u.series.labels)
			hash.Write(inflate(t, u))
		}
	}
	if got := fmt.Sprintf("%.8x", hash.Sum(nil)); got != want {
		t.Errorf("the hash of the data is %s, want %s", got, want)
	}
}

func TestSteadyPushesDifferAndHaveTheBuildOfTheirService(t *testing.T) {
	shape := shapes(1, false)["wide"]
	shape.services, shape.pods = 5, 3
	st := newSteady(shape, newPool(shape, capturedPrograms(openCorpus("")), 4, 1), time.Minute)
	st.plan.begin = testEnd
	if st.requests() != 5*3*2*4 {
		t.Fatalf("%d requests in a minute", st.requests())
	}
	pushes, services := map[[32]byte]bool{}, map[string]string{}
	for n := range st.requests() {
		u := st.upload(n)
		b := inflate(t, u)
		p, err := decodeProfile(b)
		if err != nil || len(p.mappings) != 1 {
			t.Fatalf("request %d: %v, mappings %v", n, err, p.mappings)
		}
		if other, known := services[p.mappings[0].buildID]; known && other != u.series.service {
			t.Errorf("%s has the build of %s", u.series.service, other)
		}
		if u.at.UnixMilli()%1000 == 0 || u.at.Unix() != st.plan.due(n).Unix() {
			t.Errorf("request %d is due at %v and has the time %v", n, st.plan.due(n), u.at)
		}
		pushes[sha256.Sum256(b)], services[p.mappings[0].buildID] = true, u.series.service
	}
	if len(pushes) != st.requests() || len(services) != 5 {
		t.Errorf("%d different pushes, %d builds", len(pushes), len(services))
	}
}

func TestAServiceTakesAllProfilesOfThePoolBeforeItRepeatsOne(t *testing.T) {
	for _, size := range []int{1, 12, 400} {
		p := pool{{}}
		for range size {
			p[0][kindCPU] = append(p[0][kindCPU], &pprof{})
		}
		for service := range uint64(20) {
			taken := map[*pprof]bool{}
			for n := range uint64(size) {
				taken[p.take(service, kindCPU, n)] = true
			}
			if len(taken) != size {
				t.Errorf("service %d takes %d of %d profiles", service, len(taken), size)
			}
		}
	}
}

func TestATruncatedProfileIsAnError(t *testing.T) {
	b := inflate(t, newSyntheticService("service-0", 1).upload(0, 0, 5, testEnd))
	for _, length := range []int{1, len(b) / 2, len(b) - 1} {
		if _, err := decodeProfile(b[:length]); err == nil {
			t.Errorf("%d of %d bytes are accepted", length, len(b))
		}
	}
}
