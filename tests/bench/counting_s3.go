package main

import (
	"encoding/xml"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

// A request to the bucket of a cloud waits for its first byte, and one connection then has a limited speed.
const (
	bucketLatency        = 30 * time.Millisecond
	bucketBytesPerSecond = 80e6
)

func transferTime(bytes int64) time.Duration {
	return bucketLatency + time.Duration(float64(bytes)/bucketBytesPerSecond*1e9)
}

// bucketReads are the reads and lists of some work.
type bucketReads struct {
	requests, rounds int
	bytes            int64
	bytesByFile      map[string]int64
	// stall is the time that the rounds would take in a cloud: the sum of their slowest answers.
	stall time.Duration
}

// A heldRound has the requests that are answered together.
type heldRound struct {
	requestsByFile map[string]int
	requests       int
	largestBytes   int64
	ended          chan struct{}
}

func newHeldRound() *heldRound {
	return &heldRound{requestsByFile: map[string]int{}, ended: make(chan struct{})}
}

// A countingS3 serves a folder with as much of S3 as the server needs. It counts the reads and lists of queries, and the usage
// of all requests.
type countingS3 struct {
	dir   string
	clock clock
	// delays gives each request its transferTime. There are no rounds then.
	delays atomic.Bool
	// onRound, unless it is nil, is called at the end of each round.
	onRound func(number int, r *heldRound)
	sending atomic.Int64 // answers of ended rounds that are not yet written
	usage   usageMeter
	// emptyBlocks are the sorted ids of blocks that have a folder in listings, but no objects.
	emptyBlocks     []string
	emptyBlockReads atomic.Int64
	// files makes each change of an object atomic.
	files sync.RWMutex

	mutex sync.Mutex
	reads bucketReads
	round *heldRound // nil if requests are not held
}

// serve makes this the bucket of a stopped server, until the end of the run. It can be that of several.
func (c *countingS3) serve(s *server) { c.serveThrough(s, c) }

func (c *countingS3) serveThrough(s *server, handler http.Handler) {
	listener := httptest.NewServer(handler)
	s.bench.onClose(func() { listener.Listener.Close() })
	s.storeFlags = append(s3Flags(listener.Listener.Addr().String(), c.dir), "-ingester.log-copy=none")
}

// soFar returns the reads since the start of the last count.
func (c *countingS3) soFar() bucketReads {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	reads := c.reads
	reads.bytesByFile = maps.Clone(reads.bytesByFile)
	return reads
}

// count returns the reads during work.
func (c *countingS3) count(s *server, work func()) bucketReads {
	c.mutex.Lock()
	c.reads = bucketReads{}
	c.mutex.Unlock()
	if c.delays.Load() {
		work()
	} else {
		c.inRounds(s, work)
	}
	return c.soFar()
}

// inRounds holds requests during work until the server has nothing else to do, and then answers them together. The
// number of these rounds is that of sequential round trips, whatever else runs on the machine. A round also ends
// after three seconds, so that no request times out.
func (c *countingS3) inRounds(s *server, work func()) {
	done := make(chan error)
	c.endRound(newHeldRound())
	defer c.endRound(nil)
	go func() { done <- attempt(work) }()
	for since, cpu, held := c.clock.now(), 0.0, 0; ; c.clock.sleep(2 * time.Millisecond) {
		select {
		case err := <-done:
			if err != nil {
				s.bench.fail("WRONG %v", err)
			}
			return
		default:
		}
		now, cpuBefore, heldBefore := c.clock.now(), cpu, held
		c.mutex.Lock()
		cpu, held = s.cpuMS(), c.round.requests
		c.mutex.Unlock()
		isQuiet := cpu == cpuBefore && held == heldBefore && c.sending.Load() == 0
		if held == 0 {
			since = now
		} else if isQuiet && !slices.ContainsFunc(s.processes, (*process).isRunnable) || now.Sub(since) > 3*time.Second {
			c.endRound(newHeldRound())
			held, since = 0, now
		}
	}
}

func (c *countingS3) endRound(next *heldRound) {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	ending := c.round
	c.round = next
	if ending == nil || ending.requests == 0 {
		return
	}
	c.reads.rounds++
	c.reads.stall += transferTime(ending.largestBytes)
	if c.onRound != nil {
		c.onRound(c.reads.rounds, ending)
	}
	c.sending.Add(int64(ending.requests))
	close(ending.ended)
}

// read counts a request, and calls answer when its time has come.
func (c *countingS3) read(key string, bytes int64, answer func()) {
	if held := c.note(fileOfKey(key), bytes); held != nil {
		<-held.ended
		defer c.sending.Add(-1)
	} else if c.delays.Load() {
		c.clock.sleep(transferTime(bytes))
	}
	answer()
}

// note returns the round of the request, or nil.
func (c *countingS3) note(file string, bytes int64) *heldRound {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	if c.reads.bytesByFile == nil {
		c.reads.bytesByFile = map[string]int64{}
	}
	c.reads.requests++
	c.reads.bytes += bytes
	c.reads.bytesByFile[file] += bytes
	if r := c.round; r != nil {
		r.requests++
		r.requestsByFile[file]++
		r.largestBytes = max(r.largestBytes, bytes)
	}
	return c.round
}

// fileOfKey names the files of blocks and summaries.
func fileOfKey(key string) string {
	name := strings.TrimSuffix(filepath.Base(key), ".parquet")
	switch {
	case strings.Contains(key, "/blocks/"):
		return name
	case strings.Contains(key, "/summaries/"):
		return "summary/" + name
	}
	return "other"
}

// answerBytes returns how much of an object a request gets.
func answerBytes(r *http.Request, size int64) int64 {
	if r.Method == http.MethodHead {
		return 0
	}
	first, last := int64(0), size-1
	fmt.Sscanf(r.Header.Get("Range"), "bytes=%d-%d", &first, &last) // what is missing keeps its value
	if first < 0 {
		return min(-first, size) // the end of the object
	}
	return max(min(last, size-1)-first+1, 0)
}

func refuse(w http.ResponseWriter, status int, code string) {
	w.WriteHeader(status)
	fmt.Fprintf(w, "<Error><Code>%s</Code></Error>", code)
}

func (c *countingS3) path(key string) string { return filepath.Join(c.dir, filepath.Clean("/"+key)) }

func (c *countingS3) ServeHTTP(w http.ResponseWriter, r *http.Request) { c.answer(w, r, &c.usage) }

func (c *countingS3) answer(w http.ResponseWriter, r *http.Request, usage *usageMeter) {
	key, query := strings.TrimPrefix(r.URL.Path, "/"+filepath.Base(c.dir)), r.URL.Query()
	body, err := io.ReadAll(r.Body)
	if err != nil {
		return // the process has ended
	}
	usage.open.Add(1)
	defer usage.open.Add(-1)
	w.Header().Set("ETag", `"1"`)
	switch {
	case query.Has("list-type"):
		after := max(query.Get("start-after"), query.Get("continuation-token"))
		list := c.list(query.Get("prefix"), after, query.Has("delimiter"))
		usage.add("/"+query.Get("prefix"), transfer{requests: 1, readBytes: int64(len(list))})
		c.read(key, int64(len(list)), func() { fmt.Fprint(w, list) })
	case query.Has("uploads"):
		fmt.Fprint(w, "<InitiateMultipartUploadResult><UploadId>1</UploadId></InitiateMultipartUploadResult>")
	case query.Has("delete"):
		var request struct{ Object []struct{ Key string } }
		check(xml.Unmarshal(body, &request))
		c.write("/"+request.Object[0].Key, 0, usage)
		fmt.Fprint(w, "<DeleteResult>")
		for _, object := range request.Object {
			c.remove(object.Key)
			fmt.Fprintf(w, "<Deleted><Key>%s</Key></Deleted>", object.Key)
		}
		fmt.Fprint(w, "</DeleteResult>")
	case r.Method == http.MethodPost:
		fmt.Fprint(w, `<CompleteMultipartUploadResult><ETag>"1"</ETag></CompleteMultipartUploadResult>`)
	case r.Method == http.MethodPut: // only the self-test uploads in parts, and it has one
		c.write(key, int64(len(body)), usage)
		if !c.put(key, body, r.Header.Get("If-None-Match") == "*") {
			refuse(w, http.StatusPreconditionFailed, "PreconditionFailed")
			return
		}
		usage.noteObject(key, body)
	case r.Method == http.MethodDelete:
		c.write(key, 0, usage)
		c.remove(key)
		w.WriteHeader(http.StatusNoContent)
	default:
		c.get(w, r, key, usage)
	}
}

func (c *countingS3) get(w http.ResponseWriter, r *http.Request, key string, usage *usageMeter) {
	c.files.RLock()
	file, err := os.Open(c.path(key))
	c.files.RUnlock()
	if err != nil {
		usage.add(key, transfer{requests: 1})
		if c.isInEmptyBlock(key) {
			c.emptyBlockReads.Add(1)
		}
		c.read(key, 0, func() { refuse(w, http.StatusNotFound, "NoSuchKey") })
		return
	}
	defer file.Close()
	w.Header().Set("Content-Type", "application/octet-stream")
	info := must(file.Stat())
	bytes := answerBytes(r, info.Size())
	usage.add(key, transfer{requests: 1, readBytes: bytes})
	c.read(key, bytes, func() { http.ServeContent(w, r, "", info.ModTime(), file) })
}

// write counts a request that changes the bucket, and returns when its time has come.
func (c *countingS3) write(key string, bytes int64, usage *usageMeter) {
	usage.add(key, transfer{requests: 1, writtenBytes: bytes})
	if c.delays.Load() {
		c.clock.sleep(transferTime(bytes))
	}
}

// put returns false if the object must be new, but exists.
func (c *countingS3) put(key string, body []byte, mustBeNew bool) bool {
	path := c.path(key)
	c.files.Lock()
	defer c.files.Unlock()
	if _, err := os.Stat(path); err == nil && mustBeNew {
		return false
	}
	check(os.MkdirAll(filepath.Dir(path), 0o755))
	os.Remove(path) // it may be a hard link
	check(os.WriteFile(path, body, 0o644))
	return true
}

// remove also removes the folders that become empty.
func (c *countingS3) remove(key string) {
	c.files.Lock()
	defer c.files.Unlock()
	for path := c.path(key); path != c.dir && os.Remove(path) == nil; {
		path = filepath.Dir(path)
	}
}
