package main

import (
	"fmt"
	"strings"
	"time"
)

// usualInterval is the time between two uploads of an agent.
const usualInterval = 15 * time.Second

const day = 24 * time.Hour

// A shape describes a fleet.
type shape struct {
	services, pods, ticks int
	interval              time.Duration
	podLifetime           time.Duration // 0 is for ever
	flushEvery            time.Duration // in the time of the profiles; 0 is 15 minutes
	events                int           // of a profile
	batch                 int           // profiles of a request; 0 is 1

	memory, noPodLabels, native, aslr, newBuilds, spans, jvm, podLambdas bool
	// real gives each service its own code and all five kinds of profiles. See real_fleet.go.
	real bool
}

// shapes returns the shapes at a scale. A control has the same samples without the trait of the shape.
func shapes(x int, control bool) map[string]*shape {
	const hour = time.Hour
	return map[string]*shape{
		"wide": {services: 30 * x, pods: 3, ticks: 16, interval: usualInterval, events: 200, memory: true, noPodLabels: control},
		"pods": {services: 5, pods: 20 * x, ticks: 20, interval: usualInterval, events: 50, memory: true, noPodLabels: control},
		"churn": {services: 30 * x, pods: 8, ticks: 18, interval: 4 * hour, podLifetime: 12 * hour, flushEvery: 4 * hour,
			events: 4, batch: 16, memory: true, noPodLabels: control},
		"ebpf": {services: 10, pods: 10 * x, ticks: 75, interval: usualInterval, events: 15, batch: 30, native: true, aslr: !control},
		"builds": {services: 2, pods: 2, ticks: 864, interval: 5 * time.Minute, podLifetime: 12 * hour / time.Duration(x),
			flushEvery: 3 * hour, events: 300, newBuilds: !control},
		"spans": {services: 1, pods: 2 * x, ticks: 480, interval: usualInterval, events: 300, spans: !control},
		"jvm":   {services: 1, pods: 3 * x, ticks: 40, interval: 3 * time.Minute, events: 600, jvm: true, podLambdas: !control},
	}
}

func (s *shape) length() time.Duration { return time.Duration(s.ticks) * s.interval }

// A kind is an index of the programs of a service, and of streamKinds.
type kind uint64

const (
	kindCPU kind = iota
	kindMemory
	kindGoroutine
	kindMutex
	kindBlock
)

func (s *shape) kinds() []kind {
	if s.real {
		return []kind{kindCPU, kindMemory, kindGoroutine, kindMutex, kindBlock}
	}
	if s.memory {
		return []kind{kindCPU, kindMemory}
	}
	return []kind{kindCPU}
}

// A pod fills a slot of a service until the next deploy.
type pod struct{ service, slot, deploy uint64 }

func (p pod) id() uint64 { return mix(p.service, p.slot, p.deploy) }

func (p pod) app() string { return fmt.Sprint("service-", p.service) }

func (p pod) namespace() string { return fmt.Sprint("team-", p.service%20) }

func (p pod) templateHash() string { return fmt.Sprintf("%010x", mix(p.service, p.deploy)>>24) }

func (p pod) replicaSet() string { return p.app() + "-" + p.templateHash() }

func (p pod) name() string { return fmt.Sprintf("%s-%07x", p.replicaSet(), p.id()>>36) }

func (p pod) containerID() string { return strings.Repeat(fmt.Sprintf("%016x", p.id()), 4) }

func serviceName(i uint64) string { return fmt.Sprintf("team-%d/service-%d", i%20, i) }

func versionName(deploy uint64) string { return fmt.Sprintf("1.%d.0", deploy) }

func (s *shape) podsAt(elapsed time.Duration) (pods []pod) {
	for slot := range uint64(s.pods) {
		for service := range uint64(s.services) {
			pods = append(pods, s.podAt(service, slot, elapsed))
		}
	}
	return pods
}

func (s *shape) podAt(service, slot uint64, elapsed time.Duration) pod {
	p := pod{service: service, slot: slot}
	if life := uint64(s.podLifetime); life > 0 {
		p.deploy = (uint64(elapsed) + mix(service)%life) / life
	}
	return p
}

func (s *shape) series(p pod, k kind) *series { return newSeries(s.labels(p, k)...) }

// labels returns 18 names and values in turn. Six of them change with the pod or the deploy.
func (s *shape) labels(p pod, k kind) []string {
	app := p.app()
	id := p.id()
	labels := []string{"__name__", streamKinds[k].name, "__delta__", "false", "service_name", serviceName(p.service),
		"namespace", p.namespace(), "container", app, "app_kubernetes_io_name", app,
		"app_kubernetes_io_managed_by", "Helm", "cluster", "prod-eu-1", "region", "eu-central-1",
		"env", "production", "job", "kubernetes-pods", "source", "alloy/pyroscope"}
	if node := id % uint64(s.services*s.pods/30+1); !s.noPodLabels {
		labels = append(labels, "pod", p.name(), "pod_template_hash", p.templateHash(),
			"instance", fmt.Sprintf("10.%d.%d.%d:8080", byte(id), byte(id>>8), byte(id>>16)),
			"node", fmt.Sprintf("ip-10-0-%d-%d.eu-central-1.compute.internal", node/250, node%250),
			"zone", fmt.Sprintf("eu-central-1%c", 'a'+rune(node%3)), "version", versionName(p.deploy))
	}
	return labels
}
