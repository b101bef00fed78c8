package main

import (
	"fmt"
	"net"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"
)

const (
	cpuReadingInterval = 50 * time.Millisecond
	pySpySeconds       = 10
)

// A webApp is one start of the command of an application. It has a proxy of its own, so its uploads are known
// although other processes have the same labels.
type webApp struct {
	service *webService
	main    *process
	proxy   *recordingProxy
	// profiled are the processes that serve requests.
	profiled []*process
	readings cpuReadings

	stopping      chan struct{}
	reader, spies sync.WaitGroup
}

func (w *webService) command(words []string, proxy *recordingProxy) *exec.Cmd {
	command := exec.Command(words[0], words[1:]...)
	// The variables of the caller could change the settings of an SDK.
	command.Env = append([]string{"HOME=" + w.appDir, "NODE_ENV=production"}, w.env...)
	command.Dir = w.appDir
	if !w.runtime.underPySpy {
		command.Env = append(command.Env, "PYROSCOPE_APPLICATION_NAME="+w.Service, "PYROSCOPE_SERVER_ADDRESS="+proxy.URL, "PYROSCOPE_FORMAT=jfr")
	}
	if w.situation.withMemory {
		command.Env = append(command.Env, "PROFILE_MEMORY=1")
	}
	return command
}

// startApp returns when the application listens.
func (w *webService) startApp(workers int) *webApp {
	b, port := w.server.bench, freePorts(1)[0]
	a := &webApp{service: w, proxy: newRecordingProxy(w.server, w.Service), stopping: make(chan struct{})}
	command := w.command(w.runtime.command(w.appDir, port, workers), a.proxy)
	command.Env = append(command.Env, "PORT="+port)
	a.main = startProcess(w.Service, "http://127.0.0.1:"+port, w.file(".log"), command)
	b.onClose(a.terminate)

	a.profiled = []*process{a.main}
	if w.runtime.forksWorkers {
		a.await("its workers", func() bool {
			a.profiled = childrenOf(a.main)
			return len(a.profiled) == workers
		})
	}
	a.reader.Go(a.readCPU)
	a.await("its port", func() bool {
		connection, err := net.Dial("tcp", "127.0.0.1:"+port)
		return err == nil && connection.Close() == nil
	})
	if w.runtime.underPySpy {
		for _, worker := range a.profiled {
			a.spies.Go(func() { w.report(attempt(func() { a.spyOn(worker) })) })
		}
	}
	return a
}

func (a *webApp) await(what string, condition func() bool) {
	ended := func() bool { return a.main.hasExited() || condition() }
	if !poll(a.service.server.bench.clock, 2*time.Minute, cpuReadingInterval, ended) || a.main.hasExited() {
		abortf("waited in vain for %s, see %s", what, a.service.file(".log"))
	}
}

// stop waits for the last uploads. py-spy ends first: while Python exits, it takes samples without a stack, which a
// server drops.
func (a *webApp) stop() {
	close(a.stopping)
	a.spies.Wait()
	a.terminate()
	a.reader.Wait()
	a.proxy.Close()
}

// terminate begins with SIGTERM, because gunicorn ends its workers only then.
func (a *webApp) terminate() {
	a.main.child.Process.Signal(syscall.SIGTERM) // fails only if it has exited
	poll(systemClock{}, 30*time.Second, cpuReadingInterval, a.main.hasExited)
	a.main.kill()
}

// cpu fails once a worker has ended.
func (a *webApp) cpu() (total time.Duration) {
	for _, p := range a.profiled {
		total += p.cpu()
	}
	return total
}

// readCPU keeps readings until the end, because only the uploads tell later which time was profiled.
func (a *webApp) readCPU() {
	clock := a.service.server.bench.clock
	read := func() { a.readings = append(a.readings, cpuReading{clock.now(), a.cpu()}) }
	for attempt(read) == nil && !a.main.hasExited() {
		clock.sleep(a.service.readingInterval)
	}
}

// spyOn is the loop that a user would write in a shell: record, upload, and again.
func (a *webApp) spyOn(worker *process) {
	w, clock := a.service, a.service.server.bench.clock
	file := w.file(fmt.Sprint("-", worker.pid, ".json"))
	for !a.isStopping() {
		from := clock.now()
		// Without --nonblocking, each sample wakes a waiting worker, and the next one may find it running.
		command := exec.Command(filepath.Join(w.appDir, "venv/bin/py-spy"), "record", "--nonblocking", "--format=speedscope",
			"--output="+file, fmt.Sprint("--pid=", worker.pid), fmt.Sprint("--duration=", pySpySeconds))
		spy := startProcess("py-spy", "", w.file(".log"), command)
		select {
		case <-spy.exited:
		case <-a.stopping:
			command.Process.Signal(os.Interrupt) // py-spy then writes its file, unless it has only just started
			<-spy.exited
		}
		if !command.ProcessState.Success() {
			if a.isStopping() {
				return
			}
			abortf("py-spy ended with %v, see %s", command.ProcessState, w.file(".log"))
		}
		values := url.Values{"name": {w.Service}, "format": {"speedscope"}, "spyName": {"pyspy"},
			"from": {fmt.Sprint(from.Unix())}, "until": {fmt.Sprint(clock.now().Unix())}}
		must(w.client.send(a.proxy.URL+"/ingest?"+values.Encode(), typeJSON, must(os.ReadFile(file))))
		check(os.Remove(file))
	}
}

func (a *webApp) isStopping() bool {
	select {
	case <-a.stopping:
		return true
	default:
		return false
	}
}

func childrenOf(parent *process) (children []*process) {
	for _, path := range must(filepath.Glob("/proc/[0-9]*/status")) {
		status, _ := os.ReadFile(path) // the process may have ended
		if strings.Contains(string(status), fmt.Sprintf("\nPPid:\t%d\n", parent.pid)) {
			children = append(children, &process{name: parent.name, pid: must(strconv.Atoi(filepath.Base(filepath.Dir(path))))})
		}
	}
	return children
}

type cpuReading struct {
	time time.Time
	used time.Duration
}

type cpuReadings []cpuReading

// at interpolates between two readings. Outside of them, it returns the first or the last.
func (r cpuReadings) at(t time.Time) time.Duration {
	next, _ := slices.BinarySearchFunc(r, t, func(c cpuReading, t time.Time) int { return c.time.Compare(t) })
	if next == 0 || next == len(r) {
		return r[min(next, len(r)-1)].used
	}
	before, after := r[next-1], r[next]
	part := float64(t.Sub(before.time)) / float64(after.time.Sub(before.time))
	return before.used + time.Duration(part*float64(after.used-before.used))
}
