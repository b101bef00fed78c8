// A worker with well-known waste, or with its remedies. See ../README.md.
package main

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/sha256"
	"crypto/x509"
	"html/template"
	"io"
	"log/slog"
	"net/http"
	"os"
	"regexp"
	"runtime/debug"
	"time"

	"github.com/grafana/pyroscope-go"
)

const pattern = `^[a-z0-9._-]{1,32}@[a-z0-9.-]+\.[a-z]{2,8}$`
const page = `<h1>{{.}}</h1>{{if .}}<a href="/orders?q={{.}}">{{. | printf "%q"}}</a>{{end}}`

var (
	wasteful = os.Args[1] == "wasteful"
	address  = regexp.MustCompile(pattern)
	parsed   = template.Must(template.New("page").Parse(page))
	key      = must(ecdsa.GenerateKey(elliptic.P384(), rand.Reader))
	keyBytes = must(x509.MarshalECPrivateKey(key))
	level    slog.LevelVar
	logger   = slog.New(slog.NewJSONHandler(io.Discard, &slog.HandlerOptions{Level: &level}))
	sessions = make([]*[]*int, 200_000)
	next     int
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func validate() {
	expression := address
	if wasteful {
		expression = regexp.MustCompile(pattern)
	}
	expression.MatchString("ann@example.org")
}

func render() {
	ready := parsed
	if wasteful {
		ready = template.Must(template.New("page").Parse(page))
	}
	_ = ready.Execute(io.Discard, "shoes")
}

func sign() {
	signer := key
	if wasteful {
		signer = must(x509.ParseECPrivateKey(keyBytes))
	}
	sum := sha256.Sum256([]byte("receipt"))
	must(ecdsa.SignASN1(rand.Reader, signer, sum[:]))
}

func fetchPrice() {
	request := must(http.NewRequest("GET", os.Getenv("PRICES_URL"), nil))
	request.Close = wasteful
	response := must(http.DefaultClient.Do(request))
	must(io.Copy(io.Discard, response.Body))
	response.Body.Close()
}

func reject() {
	reason := []byte("no such order")
	if wasteful {
		reason = append(reason, debug.Stack()...)
	}
	_ = bytes.ToUpper(reason[:13])
}

func audit() {
	sum := sha256.Sum256(keyBytes[:64])
	logger.Debug("order", "first", sum[0], "customer", "ann", "time", time.Second)
}

func remember() {
	next = (next + 1) % len(sessions)
	if wasteful || sessions[next] == nil {
		sessions[next] = &[]*int{new(int), new(int), new(int)}
	}
	*(*sessions[next])[0] = next
}

func main() {
	if wasteful {
		level.Set(slog.LevelDebug)
		debug.SetGCPercent(30)
	} else {
		debug.SetGCPercent(400)
	}
	profiler := must(pyroscope.Start(pyroscope.Config{ApplicationName: "go-" + os.Args[1], ServerAddress: os.Args[2], UploadRate: 5 * time.Second}))
	handlers := []func(){validate, validate, render, render, sign, sign, fetchPrice, fetchPrice, fetchPrice, fetchPrice, reject, reject, audit, audit, audit, audit, remember}
	for end := time.Now().Add(21 * time.Second); time.Now().Before(end); {
		for _, handle := range handlers {
			for until := time.Now().Add(23 * time.Millisecond); time.Now().Before(until); {
				for range 4 {
					handle()
				}
			}
		}
	}
	_ = profiler.Stop()
}
