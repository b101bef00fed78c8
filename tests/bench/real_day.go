package main

import (
	"slices"
	"time"
)

const (
	// deployHour is the hour of each day at which all services get new pods.
	deployHour = 12
	// flushInterval is the age at which a server flushes a head.
	flushInterval   = 15 * time.Minute
	hourlyJobLength = 5 * time.Minute
	idleEvents      = 2
)

// A role says when a service runs, and how busy it is.
type role string

const (
	busy role = "busy"
	idle role = "idle"
	job  role = "job" // runs at the start of each hour
)

func (r role) pods() uint64 {
	if r == busy {
		return realPods
	}
	return 1
}

// A realDay is a day of some services. Only the hours around its deploy are pushed, and the others are copies of them.
type realDay struct {
	Start       time.Time
	Every       time.Duration
	PushedHours int    // on each side of the deploy
	Roles       []role // by service
}

func (d *realDay) hour(n int) time.Time { return d.Start.Add(time.Duration(n) * time.Hour) }

func deployAt(hour int) uint64 {
	if hour < deployHour {
		return lastDeploy - 1
	}
	return lastDeploy
}

// originalOf returns the pushed hour of which an hour is a copy.
func (d *realDay) originalOf(hour int) int {
	if hour < deployHour {
		return deployHour - 1 - (deployHour-1-hour)%d.PushedHours
	}
	return deployHour + (hour-deployHour)%d.PushedHours
}

// flushes returns what is pushed, in the parts after which a running server would flush.
func (d *realDay) flushes() (all [][]recording) {
	end := d.hour(deployHour + d.PushedHours)
	var part []recording
	for tick := d.hour(deployHour - d.PushedHours); tick.Before(end); tick = tick.Add(d.Every) {
		part = append(part, d.recordingsAt(tick)...)
		if tick.Add(d.Every).Truncate(flushInterval).After(tick) {
			all = append(all, part)
			part = nil
		}
	}
	return all
}

func (d *realDay) recordingsAt(tick time.Time) (all []recording) {
	elapsed := tick.Sub(d.Start)
	for service, role := range d.Roles {
		if role == job && elapsed%time.Hour >= hourlyJobLength {
			continue
		}
		events := realEvents
		if role == idle {
			events = idleEvents
		}
		for slot := range role.pods() {
			p := pod{service: uint64(service), slot: slot, deploy: deployAt(int(elapsed / time.Hour))}
			// There are no gaps between profiles, so that rates are known.
			all = append(all, recording{pod: p, start: tick.Add(offset(p.service, slot)), duration: d.Every, events: events})
		}
	}
	return all
}

// hourCopies makes the whole day of the pushed hours.
func (d *realDay) hourCopies() (copies []change) {
	for hour := range 24 {
		original := d.hour(d.originalOf(hour))
		copies = append(copies, change{ShiftNanos: d.hour(hour).Sub(original), HourNanos: original.UnixNano()})
	}
	return copies
}

// profiles returns the numbers of pushed profiles, and of those of the whole day.
func (d *realDay) profiles() (pushed, ofDay int) {
	pushed = len(slices.Concat(d.flushes()...)) * len(realKinds)
	return pushed, pushed * 24 / (2 * d.PushedHours)
}
