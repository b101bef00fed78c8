package main

import (
	"encoding/json"
	"fmt"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

const (
	// The durations of the rules are divided by rulesSpeedup, and cut to maxRuleDuration.
	rulesSpeedup    = 20
	maxRuleDuration = time.Minute
	scrapeInterval  = 3 * time.Second
	alertLimit      = 4 * time.Minute
)

// ruleDuration matches a delay, a window or its step, and the age in seconds up to which a process is new.
var ruleDuration = regexp.MustCompile(`(for: |interval: |\[|:|process_start_time_seconds < )(\d+)([smhd]?)\b`)

func quickRules(rules string) string {
	units := map[string]time.Duration{"": time.Second, "s": time.Second, "m": time.Minute, "h": time.Hour, "d": 24 * time.Hour}
	return ruleDuration.ReplaceAllStringFunc(rules, func(match string) string {
		parts := ruleDuration.FindStringSubmatch(match)
		shipped := time.Duration(must(strconv.Atoi(parts[2]))) * units[parts[3]]
		quick := fmt.Sprintf("%s%d", parts[1], min(shipped/rulesSpeedup, maxRuleDuration)/time.Second)
		if parts[3] == "" {
			return quick
		}
		return quick + "s"
	})
}

// A prometheus is a running Prometheus that evaluates the alert rules.
type prometheus struct {
	bench    *bench
	client   client
	url, dir string
}

func (b *bench) startPrometheus(rulesPath string) *prometheus {
	address := "127.0.0.1:" + b.reservePorts(1)[0]
	p := &prometheus{bench: b, client: newClient(""), url: "http://" + address, dir: b.folder()}
	p.write("rules.yaml", quickRules(string(must(os.ReadFile(rulesPath)))))
	p.write("prometheus.yml", fmt.Sprintf(`
global: {scrape_interval: %v}
rule_files: [rules.yaml]
scrape_configs: [{job_name: flamestore, file_sd_configs: [{files: [targets.json]}]}]
`, scrapeInterval))
	child := exec.Command("prometheus", "--config.file="+filepath.Join(p.dir, "prometheus.yml"),
		"--storage.tsdb.path="+filepath.Join(p.dir, "data"), "--web.listen-address="+address)
	b.onClose(startProcess("prometheus", p.url, filepath.Join(p.dir, "prometheus.log"), child).kill)
	isReady := poll(b.clock, alertLimit, time.Second, func() bool {
		_, err := p.client.get(p.url + "/-/ready")
		return err == nil
	})
	if !isReady {
		abortf("Prometheus does not start, see prometheus.log")
	}
	return p
}

// write is atomic, because Prometheus watches its targets.
func (p *prometheus) write(name, text string) {
	draft := filepath.Join(p.dir, "draft")
	check(os.WriteFile(draft, []byte(text), 0o644))
	check(os.Rename(draft, filepath.Join(p.dir, name)))
}

// scrape replaces the targets, and waits until Prometheus has exactly those.
func (p *prometheus) scrape(processes []*process) {
	var groups []string
	for _, target := range processes {
		groups = append(groups, fmt.Sprintf(`{"targets": [%q], "labels": {"instance": %q}}`, strings.TrimPrefix(target.url, "http://"), target.name))
	}
	p.write("targets.json", "["+strings.Join(groups, ",")+"]")
	isFollowed := poll(p.bench.clock, alertLimit, time.Second, func() bool {
		scraped := p.labelValues("up", "instance")
		lacks := func(target *process) bool { return !slices.Contains(scraped, target.name) }
		return len(scraped) == len(processes) && !slices.ContainsFunc(processes, lacks)
	})
	if !isFollowed {
		abortf("Prometheus does not follow its targets, see prometheus.log")
	}
}

func (p *prometheus) labelValues(query, label string) (values []string) {
	var answer struct {
		Data struct {
			Result []struct{ Metric map[string]string }
		}
	}
	check(json.Unmarshal(must(p.client.get(p.url+"/api/v1/query?query="+url.QueryEscape(query))), &answer))
	for _, series := range answer.Data.Result {
		values = append(values, series.Metric[label])
	}
	slices.Sort(values)
	return slices.Compact(values)
}

func (p *prometheus) firedSince(begin time.Time) []string {
	window := p.bench.clock.now().Sub(begin).Milliseconds() + 1
	return p.labelValues(fmt.Sprintf(`max_over_time(ALERTS{alertstate="firing"}[%dms])`, window), "alertname")
}

// awaitAlert takes the name of the process that the alert must name, or none.
func (p *prometheus) awaitAlert(alert, instance string) []problem {
	query := fmt.Sprintf(`ALERTS{alertstate="firing", alertname=%q, instance=~"%s.*"}`, alert, instance)
	if poll(p.bench.clock, alertLimit, time.Second, func() bool { return len(p.labelValues(query, "alertname")) > 0 }) {
		return nil
	}
	return []problem{{"alerts that do not fire", alert}}
}

// awaitQuiet waits until no alert is pending or firing.
func (p *prometheus) awaitQuiet() (problems []problem) {
	var active []string
	poll(p.bench.clock, alertLimit, time.Second, func() bool {
		active = p.labelValues("ALERTS", "alertname")
		return len(active) == 0
	})
	for _, alert := range active {
		problems = append(problems, problem{"alerts that do not end", alert})
	}
	return problems
}
