package main

import (
	"encoding/json"
	"strings"
	"sync"
	"sync/atomic"
)

// An area is a part of the bucket.
type area int

const (
	inBlocks area = iota
	inSummaries
	inIndex
	// elsewhere has leases, the records of ingesters, the self-test, and the listings of tenants and their folders.
	elsewhere
	areaCount
)

var areaNames = [areaCount]string{"blocks", "summaries", "index", "other"}

// areaOf counts an unknown folder of the tenant as a part of its index.
func areaOf(key string) area {
	inTenant, found := strings.CutPrefix(key, "/anonymous/")
	switch folder, _, _ := strings.Cut(inTenant, "/"); {
	case !found || folder == "" || folder == "leases":
		return elsewhere
	case folder == "blocks":
		return inBlocks
	case folder == "summaries":
		return inSummaries
	}
	return inIndex
}

type transfer struct{ requests, readBytes, writtenBytes int64 }

func (t transfer) plus(other transfer) transfer {
	return transfer{t.requests + other.requests, t.readBytes + other.readBytes, t.writtenBytes + other.writtenBytes}
}

func (t transfer) bytes() int64 { return t.readBytes + t.writtenBytes }

// maxLevel is that of the blocks of a day.
const maxLevel = 3

// A bucketUsage has all requests of some work.
type bucketUsage struct {
	areas     [areaCount]transfer
	newBlocks [maxLevel + 1]int // by level
}

func (u bucketUsage) plus(other bucketUsage) bucketUsage {
	for a, t := range other.areas {
		u.areas[a] = u.areas[a].plus(t)
	}
	for level, count := range other.newBlocks {
		u.newBlocks[level] += count
	}
	return u
}

func (u bucketUsage) total() (sum transfer) {
	for _, t := range u.areas {
		sum = sum.plus(t)
	}
	return sum
}

// hasNewData reports whether a block or a summary was written.
func (u bucketUsage) hasNewData() bool {
	return u.areas[inBlocks].writtenBytes+u.areas[inSummaries].writtenBytes > 0
}

type usageMeter struct {
	open atomic.Int64 // requests without an answer

	mutex sync.Mutex
	sum   bucketUsage
}

func (m *usageMeter) add(key string, t transfer) {
	m.mutex.Lock()
	defer m.mutex.Unlock()
	of := &m.sum.areas[areaOf(key)]
	*of = of.plus(t)
}

// noteObject counts the block that a new object commits.
func (m *usageMeter) noteObject(key string, content []byte) {
	if areaOf(key) != inBlocks || !strings.HasSuffix(key, "/meta.json") {
		return
	}
	var meta block
	check(json.Unmarshal(content, &meta))
	m.mutex.Lock()
	defer m.mutex.Unlock()
	m.sum.newBlocks[min(meta.Level, maxLevel)]++
}

// soFar returns the usage since the start of the last measurement.
func (m *usageMeter) soFar() bucketUsage {
	m.mutex.Lock()
	defer m.mutex.Unlock()
	return m.sum
}

func (m *usageMeter) measure(work func()) bucketUsage {
	m.mutex.Lock()
	m.sum = bucketUsage{}
	m.mutex.Unlock()
	work()
	return m.soFar()
}
