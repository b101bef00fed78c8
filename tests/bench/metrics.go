package main

import (
	"strconv"
	"strings"
)

// metrics are in the text format of Prometheus.
type metrics string

func (s *server) metricsOf(role string) metrics {
	return metrics(must(s.client.get(s.urlOf(role) + "/metrics")))
}

// metrics returns those of all processes.
func (s *server) metrics() (all metrics) {
	if s.isExternal() {
		return s.metricsOf("all")
	}
	for _, p := range s.processes {
		all += s.metricsOf(p.name)
	}
	return all
}

func (m metrics) sum(name string) float64 { return m.sumWhere(name, "") }

// sumWhere adds the series of a metric whose labels contain a text.
func (m metrics) sumWhere(name, part string) (sum float64) {
	for line := range strings.Lines(string(m)) {
		rest, found := strings.CutPrefix(line, name)
		if found && strings.IndexAny(rest, "{ ") == 0 && strings.Contains(rest, part) {
			value, _ := strconv.ParseFloat(strings.TrimSpace(rest[strings.LastIndexByte(rest, ' ')+1:]), 64)
			sum += value
		}
	}
	return sum
}

// bucketRequests counts the operations whose name has a prefix.
func (m metrics) bucketRequests(operation string) float64 {
	return m.sumWhere("objstore_bucket_operations_total", `operation="`+operation)
}

// receivedMiB is the size of all received profiles as uncompressed pprof.
func (m metrics) receivedMiB() float64 {
	return m.sum("pyroscope_distributor_received_decompressed_bytes_sum") / (1 << 20)
}
