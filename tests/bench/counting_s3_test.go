package main

import (
	"encoding/xml"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

const testKey = "/anonymous/blocks/1/samples.parquet"

// testBucket has an object of five bytes. It returns the URL of that, and a server without processes.
func testBucket(t *testing.T, clock clock) (*countingS3, string, *server) {
	bucket := &countingS3{dir: filepath.Join(t.TempDir(), "bench"), clock: clock}
	check(os.MkdirAll(filepath.Dir(bucket.path(testKey)), 0o755))
	check(os.WriteFile(bucket.path(testKey), []byte("12345"), 0o644))
	listener := httptest.NewServer(bucket)
	t.Cleanup(listener.Close)
	return bucket, listener.URL + "/bench" + testKey, &server{bench: &bench{out: io.Discard, clock: clock}}
}

func TestSequentialReadsAreRounds(t *testing.T) {
	bucket, url, s := testBucket(t, systemClock{})
	for range 2 {
		got := bucket.count(s, func() {
			for range 3 {
				must(newClient("").get(url))
			}
		})
		if got.rounds != 3 || got.requests != 3 || got.bytes != 15 || got.bytesByFile["samples"] != 15 || got.stall != 3*transferTime(5) {
			t.Errorf("got %+v, want 3 rounds, 3 requests and 15 bytes", got)
		}
	}
}

func TestReadsSideBySideAreOneRoundThatWaitsForTheLargest(t *testing.T) {
	bucket := &countingS3{}
	bucket.endRound(newHeldRound())
	for _, bytes := range []int64{1e6, 8e6, 2e6} {
		bucket.note("samples", bytes)
	}
	bucket.endRound(newHeldRound())
	bucket.endRound(nil) // an empty round does not count
	if got := bucket.soFar(); got.rounds != 1 || got.requests != 3 || got.bytes != 11e6 || got.stall != 130*time.Millisecond {
		t.Errorf("got %+v, want one round of 130 ms", got)
	}
}

func TestADelayingBucketSleepsInsteadOfCountingRounds(t *testing.T) {
	clock := &instantClock{}
	bucket, url, s := testBucket(t, clock)
	bucket.delays.Store(true)
	got := bucket.count(s, func() { must(newClient("").get(url)) })
	if slept := clock.now().Sub(testEnd); got.rounds != 0 || got.requests != 1 || slept != transferTime(5) {
		t.Errorf("got %+v after %v", got, slept)
	}
}

func TestTheCountedBytesAreThoseOfTheAnswer(t *testing.T) {
	bucket, url, s := testBucket(t, systemClock{})
	for _, c := range [][2]string{{"GET", "bytes=1-2"}, {"GET", "bytes=3-"}, {"GET", "bytes=2-99"}, {"GET", "bytes=-2"}, {"GET", "bytes=-99"}, {"HEAD", ""}} {
		var body []byte
		got := bucket.count(s, func() {
			request := must(http.NewRequest(c[0], url, nil))
			request.Header.Set("Range", c[1])
			answer := must(http.DefaultClient.Do(request))
			defer answer.Body.Close()
			body = must(io.ReadAll(answer.Body))
		})
		if got.requests != 1 || got.bytes != int64(len(body)) {
			t.Errorf("%v: got %+v for %q", c, got, body)
		}
	}
}

func TestAWriteLeavesTheOriginalOfALinkedBucket(t *testing.T) {
	bucket, url, _ := testBucket(t, systemClock{})
	other := t.TempDir()
	linkFiles(bucket.dir, other)
	bucket.ServeHTTP(httptest.NewRecorder(), httptest.NewRequest(http.MethodPut, url, strings.NewReader("new")))
	if written, kept := must(os.ReadFile(bucket.path(testKey))), must(os.ReadFile(other+testKey)); string(written) != "new" || string(kept) != "12345" {
		t.Errorf("the bucket has %q, and the other folder %q", written, kept)
	}
}

func TestAListingHasPagesWithStoredAndEmptyBlocks(t *testing.T) {
	bucket, _, _ := testBucket(t, systemClock{})
	want := []string{blocksPrefix + "1/"}
	for i := range uint64(2 * keysPerPage) {
		bucket.emptyBlocks = append(bucket.emptyBlocks, ulidDigits(i, 3))
		want = append(want, blocksPrefix+ulidDigits(i, 3)+"/")
	}
	slices.Sort(want)
	var got []string
	pages := 0
	for after := ""; pages == 0 || after != ""; pages++ {
		var page struct {
			NextContinuationToken string
			Folders               []string `xml:"CommonPrefixes>Prefix"`
		}
		check(xml.Unmarshal([]byte(bucket.list(blocksPrefix, after, true)), &page))
		got, after = append(got, page.Folders...), page.NextContinuationToken
	}
	if pages != 3 || !slices.Equal(got, want) {
		t.Errorf("got %d folders in %d pages, want %d in 3", len(got), pages, len(want))
	}
	if objects := bucket.keysAfter("anonymous/", "", false, keysPerPage); !slices.Equal(objects, []string{testKey[1:]}) {
		t.Errorf("got the objects %v", objects)
	}
	if bucket.remove(testKey); len(bucket.keysAfter("", "", true, keysPerPage)) > 0 {
		t.Error("a folder without objects is listed")
	}
}

func TestOneOfConcurrentCreationsCommitsABlock(t *testing.T) {
	bucket, _, _ := testBucket(t, systemClock{})
	const meta = `{"level": 1}`
	var created atomic.Int64
	got := bucket.usage.measure(func() {
		parallel(8, upTo(8), func(int) {
			request := httptest.NewRequest(http.MethodPut, "/bench/anonymous/blocks/2/meta.json", strings.NewReader(meta))
			request.Header.Set("If-None-Match", "*")
			answer := httptest.NewRecorder()
			if bucket.ServeHTTP(answer, request); answer.Code == http.StatusOK {
				created.Add(1)
			}
		})
	})
	want := bucketUsage{newBlocks: [maxLevel + 1]int{1: 1}}
	want.areas[inBlocks] = transfer{requests: 8, writtenBytes: 8 * int64(len(meta))}
	if created.Load() != 1 || got != want {
		t.Errorf("%d requests have created the object, with the usage %+v", created.Load(), got)
	}
}
