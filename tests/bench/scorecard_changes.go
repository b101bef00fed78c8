package main

import (
	"encoding/json"
	"maps"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

const drawnSamplePeriod = 10 * time.Millisecond

// A recordedChange is an entry of cases.json. The README of the recordings explains the fields.
type recordedChange struct {
	Name     string
	Old, New struct{ Recordings []string }
	Truth    struct {
		HandlerShares map[string][2]float64 `json:"handler_shares"`
		Exact, Near   string
	}
}

// A changedService draws profiles of a service before and after a real change of a library.
type changedService struct {
	handlers  []string
	cause     *regexp.Regexp
	functions indexed[function]
	locations indexed[location]
	// The stacks of the usual build have a total share of 1.
	usual, slower []weightedStack
}

type weightedStack struct {
	stack   []int
	handler string // empty for the work of the runtime
	share   float64
}

// A handlerMix has a factor for the requests of each handler.
type handlerMix map[string]float64

// readChangedService takes only the changed handler from the slower recording, so the builds differ in nothing else.
func readChangedService(dir, name string) *changedService {
	var cases struct{ Blind []recordedChange }
	check(json.Unmarshal(must(os.ReadFile(filepath.Join(dir, "cases.json"))), &cases))
	change := cases.Blind[slices.IndexFunc(cases.Blind, func(c recordedChange) bool { return c.Name == name })]
	shares := change.Truth.HandlerShares
	c := &changedService{handlers: slices.Sorted(maps.Keys(shares)), cause: regexp.MustCompile(change.Truth.Exact + "|" + change.Truth.Near)}
	changed := c.handlers[0]
	for _, handler := range c.handlers {
		if shares[handler][1]/shares[handler][0] > shares[changed][1]/shares[changed][0] {
			changed = handler
		}
	}
	c.usual = c.read(filepath.Join(dir, change.Old.Recordings[0]))
	recorded := c.read(filepath.Join(dir, change.New.Recordings[0]))
	unchanged := handlerMix{changed: 0, "": 0}
	scale := unchanged.total(c.usual) / unchanged.total(recorded)
	c.slower = slices.DeleteFunc(slices.Clone(c.usual), func(s weightedStack) bool { return s.handler == changed })
	for _, s := range recorded {
		if s.handler == changed {
			c.slower = append(c.slower, weightedStack{s.stack, s.handler, s.share * scale})
		}
	}
	return c
}

func (c *changedService) read(path string) (stacks []weightedStack) {
	for text := range strings.Lines(string(must(gunzip(must(os.ReadFile(path)))))) {
		blank := strings.LastIndex(text, " ")
		one := weightedStack{share: must(strconv.ParseFloat(strings.TrimSpace(text[blank:]), 64))}
		for _, name := range slices.Backward(strings.Split(text[:blank], ";")) {
			at := location{mapping: -1, lines: []line{{function: c.functions.add(function{name: name})}}}
			one.stack = append(one.stack, c.locations.add(at))
			if handler := strings.TrimPrefix(name, "main."); slices.Contains(c.handlers, handler) {
				one.handler = handler
			}
		}
		stacks = append(stacks, one)
	}
	samples := handlerMix{}.total(stacks)
	for i := range stacks {
		stacks[i].share /= samples
	}
	return stacks
}

// drawMix returns factors whose logarithms have this standard deviation.
func (c *changedService) drawMix(r *rand.Rand, deviation float64) handlerMix {
	mix := handlerMix{}
	for _, handler := range c.handlers {
		mix[handler] = math.Exp(deviation * r.NormFloat64())
	}
	return mix
}

func (m handlerMix) shareOf(s weightedStack) float64 {
	if factor, isListed := m[s.handler]; isListed {
		return factor * s.share
	}
	return s.share
}

func (m handlerMix) total(stacks []weightedStack) (total float64) {
	for _, s := range stacks {
		total += m.shareOf(s)
	}
	return total
}

// added returns the part that the slower build adds to the CPU time of a mix.
func (c *changedService) added(mix handlerMix) float64 {
	return mix.total(c.slower)/mix.total(c.usual) - 1
}

// draw returns a profile with the noise of sampling. cores are those that the usual build needs for the mix.
func (c *changedService) draw(r *rand.Rand, build []weightedStack, mix handlerMix, cores float64, duration time.Duration) *profile {
	p := &profile{sampleTypes: cpuTypes, periodType: cpuTime, period: int64(drawnSamplePeriod), duration: duration,
		functions: c.functions.values, locations: c.locations.values}
	samples := cores * float64(duration/drawnSamplePeriod) / mix.total(c.usual)
	for _, s := range build {
		if count := poisson(r, samples*mix.shareOf(s)); count > 0 {
			p.samples = append(p.samples, sample{stack: s.stack, values: []int64{count, count * p.period}})
		}
	}
	return p
}
