package main

import (
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"sync"
	"time"
)

const (
	// stagedUploadInterval is longer than the default of most SDKs, which keeps the recordings small.
	stagedUploadInterval = time.Minute
	usualCarrierDelay    = 10 * time.Millisecond
	slowCarrierDelay     = 800 * time.Millisecond
	catalogPages         = 10
)

// jobPages take a few seconds.
var jobPages = map[string]int{"go": 700, "python": 1000, "node": 800, "java": 1200}

// A requestStream sends some requests at once in each period, at the usual traffic.
type requestStream struct {
	path         string
	period       time.Duration
	together     int
	only         []string
	needsTenants bool
}

var requestStreams = []requestStream{
	{path: "/products", period: 2500 * time.Millisecond, together: 1},
	{path: "/api/products", period: 2500 * time.Millisecond, together: 1},
	{path: "/checkout", period: 10 * time.Second, together: 6, only: withLockProfile},
	{path: "/shipping", period: 4 * time.Second, together: 1, only: withBlockProfile},
	{path: "/duty", period: 4 * time.Second, together: 1, needsTenants: true},
	{path: "/reserve", period: 10 * time.Second, together: 6, needsTenants: true},
}

var shopTenants = []string{"acme", "globex", "initech"}

// A measuredPod is an entry of pods.json. No figure in it comes from a server.
type measuredPod struct {
	// StartMs is the start of the first phase.
	StartMs int64           `json:"startMs"`
	SentMs  int64           `json:"sentMs"`
	Phases  []measuredPhase `json:"phases"`
}

type measuredPhase struct {
	LengthMs    int64 `json:"lengthMs"`
	KernelMs    int64 `json:"kernelMs"`
	ResidentMiB int   `json:"residentMiB,omitempty"`
	// Requests and the sums of their latencies, by path.
	Requests  map[string]int   `json:"requests,omitempty"`
	LatencyUs map[string]int64 `json:"latencyUs,omitempty"`
}

type stagedPod struct {
	*webService
	plan    podPlan
	phase   time.Duration
	uploads []recordedUpload

	mutex    sync.Mutex
	measured measuredPod
}

func (p *stagedPod) configure(uploadInterval time.Duration, more ...string) {
	seconds := int(uploadInterval.Seconds())
	p.env = append(more, "FAULT="+p.plan.fault, fmt.Sprint("UPLOAD_SECONDS=", seconds))
	if p.runtime.name == "java" {
		// At this load, the optimising compiler would need more time than the requests.
		p.env = append(p.env, "JAVA_TOOL_OPTIONS=-XX:TieredStopAtLevel=1 -XX:+UseSerialGC -Xms64m -Xmx512m",
			fmt.Sprintf("PYROSCOPE_UPLOAD_INTERVAL=%ds", seconds), "PYROSCOPE_PROFILER_LOCK=10ms")
		if p.plan.traffic != nil {
			p.env = append(p.env, "PYROSCOPE_PROFILER_ALLOC=2m", "PYROSCOPE_ALLOC_LIVE=true")
		}
	}
}

func (p *stagedPod) serve() {
	carrier := httptest.NewServer(http.HandlerFunc(p.answerAsCarrier))
	defer carrier.Close()
	p.configure(min(stagedUploadInterval, p.phase/2), "CARRIER_URL="+carrier.URL)
	a := p.startApp(1)
	defer func() {
		a.stop()
		p.uploads = a.proxy.uploads
	}()
	// gunicorn listens before its worker has loaded the application.
	must(p.client.get(a.main.url + "/products?page=0"))
	p.measured.StartMs = p.clock.now().UnixMilli()
	for _, traffic := range p.plan.traffic {
		phase := p.playPhase(a, traffic)
		p.mutex.Lock()
		p.measured.Phases = append(p.measured.Phases, phase)
		p.mutex.Unlock()
	}
}

// answerAsCarrier is the downstream service. With its fault, it is slow after the first phase.
func (p *stagedPod) answerAsCarrier(w http.ResponseWriter, _ *http.Request) {
	delay := usualCarrierDelay
	p.mutex.Lock()
	if p.plan.fault == "carrier" && len(p.measured.Phases) > 0 {
		delay = slowCarrierDelay
	}
	p.mutex.Unlock()
	p.clock.sleep(delay)
	io.WriteString(w, `{"cents": 490}`)
}

// playPhase sends a fixed number of requests, each at a random time of its period.
func (p *stagedPod) playPhase(a *webApp, traffic int) measuredPhase {
	phase := measuredPhase{Requests: map[string]int{}, LatencyUs: map[string]int64{}}
	begin := p.clock.now()
	before := a.cpu()
	var sending sync.WaitGroup
	for _, stream := range requestStreams {
		if stream.only != nil && !slices.Contains(stream.only, p.runtime.name) || stream.needsTenants && !p.plan.hasTenants {
			continue
		}
		sending.Go(func() {
			period := stream.period / time.Duration(traffic)
			for offset := time.Duration(0); offset+period <= p.phase; offset += period {
				sleepUntil(p.clock, begin.Add(offset+rand.N(period)))
				for range stream.together {
					sending.Go(func() { p.timeRequest(a, stream.path, &phase) })
				}
			}
		})
	}
	sleepUntil(p.clock, begin.Add(p.phase))
	sending.Wait()
	phase.LengthMs = p.clock.now().Sub(begin).Milliseconds()
	phase.KernelMs = (a.cpu() - before).Milliseconds()
	phase.ResidentMiB = int(a.profiled[0].residentMiB())
	return phase
}

func (p *stagedPod) timeRequest(a *webApp, path string, phase *measuredPhase) {
	address := fmt.Sprint(a.main.url, path, "?page=", rand.N(catalogPages))
	if p.plan.hasTenants {
		address += "&tenant=" + shopTenants[rand.N(len(shopTenants))]
	}
	begin := p.clock.now()
	_, err := p.client.get(address)
	p.report(err)
	p.mutex.Lock()
	defer p.mutex.Unlock()
	phase.Requests[path]++
	phase.LatencyUs[path] += p.clock.now().Sub(begin).Microseconds()
}

func (p *stagedPod) runJob() {
	words := p.runtime.command(p.appDir, "", 1)
	uploadInterval := stagedUploadInterval
	switch p.runtime.name {
	case "python":
		words = []string{filepath.Join(p.appDir, "venv/bin/python"), "storefront.py"}
	case "java":
		uploadInterval = time.Second // the agent does not upload at the exit
	}
	p.configure(uploadInterval, fmt.Sprint("JOB_PAGES=", jobPages[p.runtime.name]))
	proxy := newRecordingProxy(p.server, p.Service)
	begin := p.clock.now()
	job := startProcess(p.Service, "", p.file(".log"), p.command(words, proxy))
	poll(p.clock, time.Minute, cpuReadingInterval, job.hasExited)
	job.kill()
	run := measuredPhase{LengthMs: p.clock.now().Sub(begin).Milliseconds(), KernelMs: job.cpu().Milliseconds()}
	proxy.Close()
	if !job.child.ProcessState.Success() {
		abortf("the job ended with %v, see %s", job.child.ProcessState, p.file(".log"))
	}
	p.uploads = proxy.uploads
	p.measured = measuredPod{StartMs: begin.UnixMilli(), Phases: []measuredPhase{run}}
}
