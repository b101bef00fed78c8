package main

import (
	"bytes"
	"compress/gzip"
	"context"
	"encoding/binary"
	"encoding/json"
	"io"
	"mime"
	"mime/multipart"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"
)

// A recordedUpload is a request of a profiler, and a line of a recording.
type recordedUpload struct {
	Path    string            `json:"path"`
	Headers map[string]string `json:"headers"`
	Body    []byte            `json:"body"`
	arrived time.Time
}

// A recordingProxy passes requests on to the server, and keeps them.
type recordingProxy struct {
	*httptest.Server
	mutex   sync.Mutex
	uploads []recordedUpload
}

func newRecordingProxy(s *server, service string) *recordingProxy {
	p, forward := &recordingProxy{}, httputil.NewSingleHostReverseProxy(must(url.Parse(s.urlOf("distributor"))))
	forward.ModifyResponse = func(answer *http.Response) error {
		if answer.StatusCode != http.StatusOK {
			s.bench.fail("ERROR an upload of %s is refused: %s", service, answer.Status)
		}
		return nil
	}
	p.Server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, err := io.ReadAll(r.Body)
		if err != nil {
			return // the program has ended during its upload
		}
		u := recordedUpload{r.URL.RequestURI(), map[string]string{}, body, s.bench.clock.now()}
		for _, name := range []string{"Content-Type", "Content-Encoding"} {
			if value := r.Header.Get(name); value != "" {
				u.Headers[name] = value
			}
		}
		p.mutex.Lock()
		p.uploads = append(p.uploads, u)
		p.mutex.Unlock()

		// What is recorded must reach the server, even if the program ends before the answer.
		r = r.WithContext(context.Background())
		r.Body = io.NopCloser(bytes.NewReader(body))
		if s.tenant != "" {
			r.Header.Set("X-Scope-OrgID", s.tenant)
		}
		forward.ServeHTTP(w, r)
	}))
	return p
}

// A timeSpan is empty until it includes a time.
type timeSpan struct{ from, until time.Time }

func (s *timeSpan) include(from, until time.Time) {
	if s.from.IsZero() || from.Before(s.from) {
		s.from = from
	}
	if until.After(s.until) {
		s.until = until
	}
}

// sentCPU returns the CPU time in the uploads, and the time from the start of their first CPU profile to the end of
// the last. It needs no server.
func sentCPU(r webRuntime, uploads []recordedUpload, scratchFile string) (cpu time.Duration, span timeSpan) {
	var chunks []byte
	var jfrInterval time.Duration
	for _, u := range uploads {
		values := must(url.Parse(u.Path)).Query()
		number := func(name string) int64 { return must(strconv.ParseInt(values.Get(name), 10, 64)) }
		for _, file := range u.files() {
			switch values.Get("format") {
			case "jfr":
				chunks, jfrInterval = append(chunks, file...), time.Second/time.Duration(number("sampleRate"))
				span.include(jfrTimes(file))
			case "speedscope":
				cpu += speedscopeCPU(file)
				span.include(time.Unix(number("from"), 0), time.Unix(number("until"), 0))
			default:
				p := must(decodeProfile(file))
				if !slices.Contains(p.sampleTypes, cpuTime) {
					continue
				}
				start := time.Unix(0, int64(parseMessage(file, new(error)).number(pprofTimeField)))
				if r.timeIsEnd {
					start = start.Add(-p.duration)
				}
				cpu += time.Duration(p.cpuNanos())
				span.include(start, start.Add(p.duration))
			}
		}
	}
	if len(chunks) > 0 {
		cpu += time.Duration(executionSamples(chunks, scratchFile)) * jfrInterval
	}
	return cpu, span
}

// files returns the uncompressed profiles of a request.
func (u recordedUpload) files() (files [][]byte) {
	u.withFiles(func(file []byte) []byte {
		files = append(files, file)
		return nil
	})
	return files
}

func (u recordedUpload) isPush() bool { return strings.HasSuffix(u.Path, "/Push") }

// withFiles returns an uncompressed request, in which each profile is replaced. The function gets it uncompressed.
func (u recordedUpload) withFiles(change func([]byte) []byte) recordedUpload {
	body := inflated(u.Body)
	u.Headers = map[string]string{"Content-Type": u.Headers["Content-Type"]}
	mediaType, parameters, _ := mime.ParseMediaType(u.Headers["Content-Type"])
	switch {
	case u.isPush():
		u.Body = replaceFields(body, 1, func(series []byte) []byte {
			return replaceFields(series, 2, func(sample []byte) []byte {
				return replaceFields(sample, 1, func(file []byte) []byte { return change(inflated(file)) })
			})
		})
	case mediaType == "multipart/form-data":
		u.Body = replaceFormFiles(body, parameters["boundary"], change)
	default:
		u.Body = change(body)
	}
	return u
}

func replaceFormFiles(body []byte, boundary string, change func([]byte) []byte) []byte {
	var changed bytes.Buffer
	form := multipart.NewWriter(&changed)
	check(form.SetBoundary(boundary))
	parts := multipart.NewReader(bytes.NewReader(body), boundary)
	for part, err := parts.NextPart(); err != io.EOF; part, err = parts.NextPart() {
		check(err)
		content := must(io.ReadAll(part))
		if part.FormName() == "profile" || part.FormName() == "jfr" {
			content = change(inflated(content))
			part.Header.Del("Content-Length")
		}
		must(must(form.CreatePart(part.Header)).Write(content))
	}
	check(form.Close())
	return changed.Bytes()
}

func inflated(b []byte) []byte {
	if bytes.HasPrefix(b, []byte{0x1f, 0x8b}) {
		return must(gunzip(b))
	}
	return b
}

func speedscopeCPU(file []byte) time.Duration {
	var content struct {
		Profiles []struct {
			Unit    string
			Weights []float64
		}
	}
	check(json.Unmarshal(file, &content))
	var seconds float64
	for _, thread := range content.Profiles {
		if thread.Unit != "seconds" {
			abortf("a speedscope file has the unit %q, want seconds", thread.Unit)
		}
		for _, weight := range thread.Weights {
			seconds += weight
		}
	}
	return time.Duration(seconds * 1e9).Round(time.Microsecond)
}

// jfrTimes reads the header of a chunk, because from and until of the request are whole seconds.
func jfrTimes(chunk []byte) (start, end time.Time) {
	if len(chunk) < 48 || !bytes.HasPrefix(chunk, []byte("FLR\x00")) {
		abortf("an upload of %d bytes is no JFR file", len(chunk))
	}
	start = time.Unix(0, int64(binary.BigEndian.Uint64(chunk[32:])))
	return start, start.Add(time.Duration(binary.BigEndian.Uint64(chunk[40:])))
}

// executionSamples counts with the reader of the JDK, which takes concatenated files as one.
func executionSamples(chunks []byte, scratchFile string) int {
	check(os.WriteFile(scratchFile, chunks, 0o644))
	summary, err := exec.Command("jfr", "summary", scratchFile).CombinedOutput()
	found := regexp.MustCompile(`jdk\.ExecutionSample +(\d+)`).FindSubmatch(summary)
	if err != nil || found == nil {
		abortf("jfr summary %s has no count of samples: %v\n%s", scratchFile, err, summary)
	}
	return must(strconv.Atoi(string(found[1])))
}

func writeUploads(path string, uploads []recordedUpload) {
	var file bytes.Buffer
	compressor := must(gzip.NewWriterLevel(&file, gzip.BestCompression))
	must(compressor.Write(uploadLines(uploads)))
	check(compressor.Close())
	check(os.WriteFile(path, file.Bytes(), 0o644))
}

// uploadLines returns JSON lines, in the order of arrival.
func uploadLines(uploads []recordedUpload) []byte {
	var text bytes.Buffer
	lines := json.NewEncoder(&text)
	lines.SetEscapeHTML(false)
	byArrival := func(a, b recordedUpload) int { return a.arrived.Compare(b.arrived) }
	for _, u := range slices.SortedStableFunc(slices.Values(uploads), byArrival) {
		check(lines.Encode(u))
	}
	return text.Bytes()
}

func parseUploads(lines []byte) (uploads []recordedUpload) {
	for line := range bytes.Lines(lines) {
		var u recordedUpload
		check(json.Unmarshal(line, &u))
		uploads = append(uploads, u)
	}
	return uploads
}
