package main

import (
	"slices"
)

const (
	// browserConnections is the number of requests that a page of Grafana has open at most.
	browserConnections = 6
	// drilldownPanels is the number of services on the first screen of Profiles Drilldown.
	drilldownPanels = 12
)

// A dependency says for which answers a request of a page waits. The counts also keep the client's limit of open requests.
type dependency struct {
	// After is the number of answers that must have come, and AfterMain that of main answers among them.
	After, AfterMain int
	// IsMain says that the answer has the main content of the page.
	IsMain bool
}

// replay sends the requests of a page in their order, each as soon as the answers for which it waits have come.
// It calls onReply for one reply at a time.
func replay(page []query, ask func(query) reply, onReply func(reply)) {
	replies := make(chan reply)
	var answered, answeredMain int
	receive := func() {
		r := <-replies
		answered++
		if r.query.IsMain {
			answeredMain++
		}
		onReply(r)
	}
	for sent, q := range page {
		for answered < sent && (answered < q.After || answeredMain < q.AfterMain) {
			receive()
		}
		go func() { replies <- ask(q) }()
	}
	for answered < len(page) {
		receive()
	}
}

// oneByOne returns a page each of whose requests waits for all before it.
func oneByOne(page []query) []query {
	page = slices.Clone(page)
	for i := range page {
		page[i].After = i
	}
	return page
}

// drilldownPage lists the services, and then asks for the time series of each of the given ones.
func drilldownPage(series query, services []string) []query {
	page := []query{servicesQuery("Series", series.start, series.end)}
	for i, service := range services {
		series.name = "SelectSeries of " + service
		series.service = service
		series.After = 1 + max(i+1-browserConnections, 0)
		page = append(page, series)
	}
	return page
}
