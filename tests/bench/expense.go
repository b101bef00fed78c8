package main

import "math"

// An expense is what a page has cost, or a part of it.
type expense struct {
	cost
	bucketReads
}

// waitMS is the time that a user waits if the bucket is in a cloud. It assumes that one core does all work.
func (e expense) waitMS() float64 { return e.cpuMS + milliseconds(e.stall) }

// since returns what has been added to an earlier expense. The peak of memory is unknown.
func (e expense) since(earlier expense) expense {
	added := expense{
		cost{cpuMS: e.cpuMS - earlier.cpuMS, wallMS: e.wallMS - earlier.wallMS, peakMiB: math.NaN()},
		bucketReads{requests: e.requests - earlier.requests, rounds: e.rounds - earlier.rounds, bytes: e.bytes - earlier.bytes,
			stall: e.stall - earlier.stall, bytesByFile: map[string]int64{}},
	}
	for file, bytes := range e.bytesByFile {
		if bytes > earlier.bytesByFile[file] {
			added.bytesByFile[file] = bytes - earlier.bytesByFile[file]
		}
	}
	return added
}

// notableCPUMS is the cost from which a request without reads has a line of its own.
const notableCPUMS = 5

func (e expense) isNotable() bool { return e.cpuMS >= notableCPUMS || e.requests > 0 }

// A measuredReply has the expense of its page until it came, and the part of that since the reply before it.
type measuredReply struct {
	reply
	soFar, added expense
}

// measurePage replays a page on a server that reads from the bucket. The replies are in the order in which they came.
func (s *server) measurePage(bucket *countingS3, page []query) (all expense, replies []measuredReply) {
	var before expense
	cpuMS, begin := s.cpuMS(), s.bench.clock.now()
	note := func(r reply) {
		now := expense{cost{cpuMS: s.cpuMS() - cpuMS, wallMS: milliseconds(s.bench.clock.now().Sub(begin))}, bucket.soFar()}
		replies = append(replies, measuredReply{reply: r, soFar: now, added: now.since(before)})
		before = now
	}
	all.cost = s.measure(func() {
		all.bucketReads = bucket.count(s, func() { replay(page, s.ask, note) })
	})
	return all, replies
}
