package main

import "time"

type clock interface {
	now() time.Time
	sleep(time.Duration)
}

type systemClock struct{}

func (systemClock) now() time.Time        { return time.Now() }
func (systemClock) sleep(d time.Duration) { time.Sleep(d) }

func sleepUntil(c clock, t time.Time) { c.sleep(t.Sub(c.now())) }

// poll reports whether the condition became true within the limit.
func poll(c clock, limit, pause time.Duration, condition func() bool) bool {
	for begin := c.now(); !condition(); c.sleep(pause) {
		if c.now().Sub(begin) > limit {
			return false
		}
	}
	return true
}

func milliseconds(d time.Duration) float64 { return d.Seconds() * 1e3 }
