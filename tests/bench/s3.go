package main

import (
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"sync/atomic"
	"time"
)

const s3Key, s3Secret = "bench", "bench-secret"

// startS3 serves a folder as a bucket on loopback, until the end of the run. It returns its address.
func (b *bench) startS3(bucketDir string, delay time.Duration, logPath string) string {
	check(os.MkdirAll(bucketDir, 0o755))
	address := "127.0.0.1:" + freePorts(1)[0]
	child := exec.Command("versitygw", "--quiet", "--port", address, "posix", filepath.Dir(bucketDir))
	child.Env = []string{"ROOT_ACCESS_KEY=" + s3Key, "ROOT_SECRET_KEY=" + s3Secret}
	b.onClose(startProcess("versitygw", "", logPath, child).kill)
	listens := poll(b.clock, time.Minute, 50*time.Millisecond, func() bool {
		connection, err := net.Dial("tcp", address)
		return err == nil && connection.Close() == nil
	})
	if !listens {
		abortf("versitygw does not listen, see %s", logPath)
	}
	if delay > 0 {
		address = b.startDelayingProxy(address, delay)
	}
	return address
}

func s3Flags(address, bucketDir string) []string {
	return []string{"-storage.backend=s3", "-storage.s3.endpoint=" + address, "-storage.s3.insecure=true",
		"-storage.s3.bucket-name=" + filepath.Base(bucketDir), "-storage.s3.region=us-east-1",
		"-storage.s3.access-key-id=" + s3Key, "-storage.s3.secret-access-key=" + s3Secret}
}

func (b *bench) startDelayingProxy(address string, delay time.Duration) string {
	return b.startProxy(address, func(*http.Request) bool {
		b.clock.sleep(delay)
		return true
	})
}

// startThrottlingProxy refuses every fourth request while it is on.
func (b *bench) startThrottlingProxy(address string, isOn *atomic.Bool) string {
	var requests atomic.Int64
	return b.startProxy(address, func(*http.Request) bool { return !isOn.Load() || requests.Add(1)%4 != 0 })
}

// startProxy returns its address. It keeps the Host header, which is part of the signature.
func (b *bench) startProxy(address string, admit func(*http.Request) bool) string {
	forward := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: address})
	forward.Transport = newClient("").http.Transport
	forward.ErrorLog = log.New(io.Discard, "", 0)
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if admit(r) {
			forward.ServeHTTP(w, r)
		} else {
			refuse(w, http.StatusServiceUnavailable, "SlowDown")
		}
	}))
	b.onClose(proxy.Close)
	return proxy.Listener.Addr().String()
}
