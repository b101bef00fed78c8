package main

import (
	"encoding/xml"
	"fmt"
	"io"
	"io/fs"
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

// A countingS3 serves a folder with as much of S3 as a start and queries need. It counts reads and lists.
type countingS3 struct {
	dir   string
	clock clock
	// delays gives each read its transferTime. There are no rounds then.
	delays bool
	// onRound, unless it is nil, is called at the end of each round.
	onRound func(number int, r *heldRound)
	sending atomic.Int64 // answers of ended rounds that are not yet written

	mutex sync.Mutex
	reads bucketReads
	round *heldRound // nil if requests are not held
}

// serve makes this the bucket of a stopped server, until the end of the run.
func (c *countingS3) serve(s *server) {
	listener := httptest.NewServer(c)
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
	if c.delays {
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
	} else if c.delays {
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

func (c *countingS3) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	key, query := strings.TrimPrefix(r.URL.Path, "/"+filepath.Base(c.dir)), r.URL.Query()
	path := c.path(key)
	w.Header().Set("ETag", `"1"`)
	switch {
	case query.Has("list-type"):
		list := c.list(query.Get("prefix"), query.Get("start-after"), query.Has("delimiter"))
		c.read(key, int64(len(list)), func() { fmt.Fprint(w, list) })
	case query.Has("uploads"):
		fmt.Fprint(w, "<InitiateMultipartUploadResult><UploadId>1</UploadId></InitiateMultipartUploadResult>")
	case query.Has("delete"):
		var request struct{ Object []struct{ Key string } }
		check(xml.NewDecoder(r.Body).Decode(&request))
		fmt.Fprint(w, "<DeleteResult>")
		for _, object := range request.Object {
			os.Remove(c.path(object.Key))
			fmt.Fprintf(w, "<Deleted><Key>%s</Key></Deleted>", object.Key)
		}
		fmt.Fprint(w, "</DeleteResult>")
	case r.Method == http.MethodPost:
		fmt.Fprint(w, `<CompleteMultipartUploadResult><ETag>"1"</ETag></CompleteMultipartUploadResult>`)
	case r.Method == http.MethodPut: // only the self-test uploads in parts, and it has one
		if _, err := os.Stat(path); err == nil && r.Header.Get("If-None-Match") == "*" {
			refuse(w, http.StatusPreconditionFailed, "PreconditionFailed")
			return
		}
		check(os.MkdirAll(filepath.Dir(path), 0o755))
		os.Remove(path) // it may be a hard link
		check(os.WriteFile(path, must(io.ReadAll(r.Body)), 0o644))
	case r.Method == http.MethodDelete:
		os.Remove(path)
		w.WriteHeader(http.StatusNoContent)
	default:
		file, err := os.Open(path)
		if err != nil {
			c.read(key, 0, func() { refuse(w, http.StatusNotFound, "NoSuchKey") })
			return
		}
		defer file.Close()
		w.Header().Set("Content-Type", "application/octet-stream")
		info := must(file.Stat())
		c.read(key, answerBytes(r, info.Size()), func() { http.ServeContent(w, r, "", info.ModTime(), file) })
	}
}

// list answers in one page. The prefix is a folder.
func (c *countingS3) list(prefix, after string, folders bool) string {
	var entries []string
	filepath.WalkDir(c.path(prefix), func(path string, entry fs.DirEntry, err error) error {
		key := strings.TrimPrefix(path, c.dir+"/")
		if err != nil || entry.IsDir() || key <= after {
			return nil
		}
		if folder, _, isDeeper := strings.Cut(strings.TrimPrefix(key, prefix), "/"); isDeeper && folders {
			entries = append(entries, "<CommonPrefixes><Prefix>"+prefix+folder+"/</Prefix></CommonPrefixes>")
			return fs.SkipDir
		} else if info, err := entry.Info(); err == nil {
			entries = append(entries, fmt.Sprintf("<Contents><Key>%s</Key><Size>%d</Size><LastModified>%s</LastModified></Contents>",
				key, info.Size(), info.ModTime().UTC().Format(time.RFC3339)))
		}
		return nil
	})
	slices.Sort(entries)
	return "<ListBucketResult>" + strings.Join(slices.Compact(entries), "") + "</ListBucketResult>"
}
