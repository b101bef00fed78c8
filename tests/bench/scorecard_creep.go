package main

import (
	"math"
	"time"
)

const (
	// creepPeriod is the length of a profile.
	creepPeriod = 30 * time.Minute
	// warmMinute is the first one that is drawn from a process with a single phase.
	warmMinute = 3
)

// A creep is drawn, because it lasts for days. Each version has a few more minutes of the slower recordings than the last.
type creep struct {
	Versions, VersionSlots int
	From, To               []string
	LastShare              float64
}

func (c *creep) push(t trial, stock *minuteStock) {
	usual, slower := stock.between(warmMinute, phaseMinutes, c.From...), stock.between(warmMinute, phaseMinutes, c.To...)
	r := randomFor(t.server.bench.seed, t.service())
	for version := range c.Versions {
		slowMinutes := c.LastShare * creepPeriod.Minutes() * float64(version) / float64(c.Versions-1)
		name := versionName(uint64(version))
		for at := t.slot(version * c.VersionSlots); at.Before(t.slot((version + 1) * c.VersionSlots)); at = at.Add(creepPeriod) {
			period := drawnPeriod{service: t.service(), pod: "shop-" + name, version: name, start: at, duration: creepPeriod}
			for range int(math.Floor(slowMinutes + r.Float64())) {
				period.minutes = append(period.minutes, anyOf(slower, r))
			}
			for len(period.minutes) < int(creepPeriod/time.Minute) {
				period.minutes = append(period.minutes, anyOf(usual, r))
			}
			stock.push(t.server, period)
		}
	}
	t.server.checkAllAccepted()
}
