package main

import (
	"encoding/xml"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

// A countingS3 serves a folder with as much of S3 as a start and queries need. It counts reads and lists.
type countingS3 struct {
	dir             string
	requests, bytes atomic.Int64
	sending         atomic.Int64 // answers that are being written

	mutex sync.Mutex
	gate  chan struct{} // nil if requests are not held
	held  int
}

// rounds holds requests during work until the server has nothing else to do, and then answers them together. The
// number of these rounds is that of sequential round trips, whatever else runs on the machine. A round also ends
// after two seconds, so that no request times out.
func (c *countingS3) rounds(s *server, work func()) (rounds int) {
	done := make(chan error)
	c.release(make(chan struct{}))
	defer c.release(nil)
	go func() { done <- attempt(work) }()
	for since, cpu, held := s.bench.clock.now(), 0.0, 0; ; s.bench.clock.sleep(2 * time.Millisecond) {
		select {
		case err := <-done:
			if err != nil {
				s.bench.fail("WRONG %v", err)
			}
			return rounds
		default:
		}
		now, cpuBefore, heldBefore := s.bench.clock.now(), cpu, held
		c.mutex.Lock()
		cpu, held = s.cpuMS(), c.held
		c.mutex.Unlock()
		isQuiet := cpu == cpuBefore && held == heldBefore && c.sending.Load() == 0
		if held == 0 {
			since = now
		} else if isQuiet && !slices.ContainsFunc(s.processes, (*process).isRunnable) || now.Sub(since) > 2*time.Second {
			c.release(make(chan struct{}))
			rounds, held, since = rounds+1, 0, now
		}
	}
}

func (c *countingS3) release(next chan struct{}) {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	if c.gate != nil {
		close(c.gate)
	}
	c.gate, c.held = next, 0
}

func (c *countingS3) hold() {
	c.mutex.Lock()
	gate := c.gate
	c.held++
	c.mutex.Unlock()
	if gate != nil {
		<-gate
	}
}

type countingWriter struct {
	http.ResponseWriter
	bytes *atomic.Int64
}

func (w countingWriter) Write(b []byte) (int, error) {
	w.bytes.Add(int64(len(b)))
	return w.ResponseWriter.Write(b)
}

func refuse(w http.ResponseWriter, status int, code string) {
	w.WriteHeader(status)
	fmt.Fprintf(w, "<Error><Code>%s</Code></Error>", code)
}

func (c *countingS3) path(key string) string { return filepath.Join(c.dir, filepath.Clean("/"+key)) }

func (c *countingS3) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	path, query := c.path(strings.TrimPrefix(r.URL.Path, "/"+filepath.Base(c.dir))), r.URL.Query()
	if r.Method == http.MethodGet || r.Method == http.MethodHead {
		c.requests.Add(1)
		c.hold()
		c.sending.Add(1)
		defer c.sending.Add(-1)
		w = countingWriter{w, &c.bytes}
	}
	w.Header().Set("ETag", `"1"`)
	switch {
	case query.Has("list-type"):
		c.list(w, query.Get("prefix"), query.Get("start-after"), query.Has("delimiter"))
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
		check(os.WriteFile(path, must(io.ReadAll(r.Body)), 0o644))
	case r.Method == http.MethodDelete:
		os.Remove(path)
		w.WriteHeader(http.StatusNoContent)
	default:
		file, err := os.Open(path)
		if err != nil {
			refuse(w, http.StatusNotFound, "NoSuchKey")
			return
		}
		defer file.Close()
		w.Header().Set("Content-Type", "application/octet-stream")
		http.ServeContent(w, r, "", must(file.Stat()).ModTime(), file)
	}
}

// list answers in one page. The prefix is a folder.
func (c *countingS3) list(w io.Writer, prefix, after string, folders bool) {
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
	fmt.Fprint(w, "<ListBucketResult>", strings.Join(slices.Compact(entries), ""), "</ListBucketResult>")
}
