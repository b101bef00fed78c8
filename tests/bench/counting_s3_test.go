package main

import (
	"io"
	"net/http/httptest"
	"os"
	"path/filepath"
	"testing"
)

func TestSequentialReadsAreRounds(t *testing.T) {
	bucket := &countingS3{dir: filepath.Join(t.TempDir(), "bench")}
	check(os.Mkdir(bucket.dir, 0o755))
	check(os.WriteFile(bucket.path("object"), []byte("12345"), 0o644))
	listener := httptest.NewServer(bucket)
	defer listener.Close()
	s := &server{bench: &bench{out: io.Discard, clock: systemClock{}}}
	rounds := bucket.rounds(s, func() {
		for range 3 {
			must(newClient("").get(listener.URL + "/bench/object"))
		}
	})
	if requests, bytes := bucket.requests.Load(), bucket.bytes.Load(); rounds != 3 || requests != 3 || bytes != 15 {
		t.Errorf("got %d rounds, %d requests and %d bytes, want 3, 3 and 15", rounds, requests, bytes)
	}
}
