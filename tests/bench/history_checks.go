package main

import "fmt"

// exactly returns the check of an answer that has a sum or a count.
func (h *history) exactly(selected selection) func(reply) (string, error) {
	return func(r reply) (string, error) {
		if err := r.incomplete(); err != nil {
			return "", err
		}
		got, err := r.decode()
		if want := h.expected(r.query, selected); err == nil && got.figure != want {
			err = fmt.Errorf("got %d, want %d", got.figure, want)
		}
		return "", err
	}
}

// ofPage returns the check of the replies of a page of the web UI.
func (h *history) ofPage(selected selection) func(reply) (string, error) {
	return func(r reply) (string, error) {
		switch q := r.query; {
		case q.method == listSeries:
			return h.exactly(nil)(r)
		case q.method == compareHalves:
			return "", verifySides(r, func(side query) int64 { return h.expected(side, selected) })
		case q.method == quantities && q.profileType == "" && q.groupBy == "service_name":
			return h.exactly(selected)(r)
		}
		return h.costCheck(selected).verify(r)
	}
}

// verifyPanel checks a reply of Drilldown, which is of one service or lists all.
func (h *history) verifyPanel(r reply) (string, error) {
	if r.query.service == "" {
		return h.exactly(nil)(r)
	}
	return h.exactly(func(service, _ uint64) bool { return realServiceName(service) == r.query.service })(r)
}

// verifyGauges requires a series for each service, with a value in each whole step. The pushed values of gauges are not kept.
func (h *history) verifyGauges(r reply) (string, error) {
	if err := r.incomplete(); err != nil {
		return "", err
	}
	body, err := r.body()
	if err != nil {
		return "", err
	}
	all := parseMessage(body, &err).messages(1)
	if want := len(h.services()); err == nil && len(all) != want {
		return "", fmt.Errorf("got %d series, want %d", len(all), want)
	}
	// A job has no profiles in most minutes.
	steps := int(r.query.end.Sub(r.query.start) / r.query.step)
	var complete int
	for _, series := range all {
		if len(series.messages(2)) >= steps {
			complete++
		}
	}
	if want := len(all) - h.count(job); err == nil && complete < want {
		return "", fmt.Errorf("%d series have all %d points, want %d", complete, steps, want)
	}
	return "values not checked", err
}
