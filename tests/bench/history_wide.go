package main

import (
	"regexp"
	"slices"
	"syscall"
	"time"
)

// answeredBySummaries matches the rows that read no samples, which the copies of a wide fleet lack.
var answeredBySummaries = regexp.MustCompile(`Costs page|by library|first page`)

// widened returns the history of at least some busy services, and the copies that make them of those of h.
func (h *history) widened(busyServices int) (*history, []change) {
	wide := *h
	wide.Groups = nil
	var copies []change
	services := h.services()
	for first := uint64(0); wide.count(busy) < busyServices; first += uint64(len(services)) {
		for _, g := range h.Groups {
			wide.Groups = append(wide.Groups, group{g.Original, first + g.FirstService})
		}
		c := change{Renames: renames{}}
		for _, m := range services {
			for _, p := range podsOfDay(m.number, m.role) {
				c.Renames.add(p, pod{service: first + p.service, slot: p.slot, deploy: p.deploy})
			}
		}
		copies = append(copies, c)
	}
	return &wide, copies
}

// askWide copies the summaries of a stopped server to more services, and asks the queries that need nothing else.
func (h *history) askWide(narrow *server, busyServices int, length time.Duration, options coldOptions) {
	b := narrow.bench
	wide, copies := h.widened(busyServices)
	if h.WideServices != busyServices {
		h.WideServices = 0
		h.save(b)
		st := newStage(b)
		s := emptyServer(b, "wide")
		oneDay := historyServer(b, "day")
		st.fill("widen", narrow, oneDay, copies)
		st.fill("blocks", narrow, s, []change{{}})
		st.fill("summaries", oneDay, s, wide.dayCopies())
		st.finish("widening the summaries")
		h.WideServices = busyServices
		h.save(b)
	}
	s := historyServer(b, "wide")
	rows := slices.DeleteFunc(wide.rows(length), func(row coldRow) bool { return !answeredBySummaries.MatchString(row.name) })
	b.say("\nonly summaries; ranges of %v h; %v", length.Hours(), wide)
	table := newColdTable(s, options, wide.count(busy))
	for _, row := range rows {
		table.ask(row)
	}
	s.stop(syscall.SIGTERM)
}
