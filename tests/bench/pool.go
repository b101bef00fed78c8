package main

import (
	"math/rand/v2"
	"runtime"
)

// A pool has encoded profiles without a time and a mapping, by program and kind. The services of a program share them.
type pool [][2][]*pprof

func newPool(s *shape, programs [][2]*program, size int, seed uint64) pool {
	p := make(pool, len(programs))
	for i := range programs {
		for _, k := range s.kinds() {
			p[i][k] = make([]*pprof, size)
			parallel(runtime.GOMAXPROCS(0), upTo(size), func(n int) {
				profile, _ := s.draw(programs[i][k], k, nil, rand.New(rand.NewPCG(seed, mix(uint64(i), uint64(k), uint64(n)))))
				p[i][k][n] = encode(profile, variation{})
			})
		}
	}
	return p
}

// take returns the nth profile of a service. A service repeats none before it has had all. Its order is its own,
// because equal runs of profiles would compress better than those of real services.
func (p pool) take(service uint64, k kind, n uint64) *pprof {
	profiles := p[service%uint64(len(p))][k]
	size := uint64(len(profiles))
	stride := 1 + mix(service, 1)%size
	for gcd(stride, size) != 1 {
		stride++
	}
	return profiles[(mix(service)%size+n*stride)%size]
}

func gcd(a, b uint64) uint64 {
	for b != 0 {
		a, b = b, a%b
	}
	return a
}
