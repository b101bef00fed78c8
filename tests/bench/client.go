package main

import (
	"bytes"
	"compress/gzip"
	"context"
	"fmt"
	"io"
	"net/http"
	"time"
)

const (
	typeProto = "application/proto"
	typeJSON  = "application/json"
)

// A client makes unary Connect calls and plain GET requests.
type client struct {
	http   *http.Client
	tenant string
	// isGrafana adds the header that names Grafana as the client. Other clients read the headers of partial responses.
	isGrafana bool
}

func newClient(tenant string) client {
	// Servers close idle connections after two minutes. A request at that moment would fail, so the client closes them first.
	transport := &http.Transport{MaxIdleConnsPerHost: 1024, IdleConnTimeout: 90 * time.Second, DisableCompression: true}
	return client{http: &http.Client{Transport: transport, Timeout: 90 * time.Second}, tenant: tenant}
}

func (c client) asGrafana() client {
	c.isGrafana = true
	return c
}

// A response is still compressed, so that inflating it is not part of a measured latency.
type response struct {
	status int
	header http.Header
	raw    []byte
}

func (r response) body() ([]byte, error) {
	if r.header.Get("Content-Encoding") == "gzip" {
		return gunzip(r.raw)
	}
	return r.raw, nil
}

func gunzip(b []byte) ([]byte, error) {
	reader, err := gzip.NewReader(bytes.NewReader(b))
	if err != nil {
		return nil, err
	}
	return io.ReadAll(reader)
}

// send makes a GET request if there is no content type. A status other than 200 is an error.
func (c client) send(url, contentType string, body []byte) (response, error) {
	return c.sendWithin(context.Background(), url, contentType, body)
}

func (c client) sendWithin(ctx context.Context, url, contentType string, body []byte) (r response, err error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, bytes.NewReader(body))
	if err != nil {
		return r, err
	}
	if contentType != "" {
		request.Method = http.MethodPost
		request.Header.Set("Content-Type", contentType)
		request.Header.Set("Connect-Protocol-Version", "1")
	}
	if c.tenant != "" {
		request.Header.Set("X-Scope-OrgID", c.tenant)
	}
	if c.isGrafana {
		request.Header.Set("X-Flamestore-Client", "grafana")
	} else {
		request.Header.Set("Accept", "*/*; reads-partial-headers=true")
	}
	request.Header.Set("Accept-Encoding", "gzip")
	answer, err := c.http.Do(request)
	if err != nil {
		return r, err
	}
	defer answer.Body.Close()
	r.status, r.header = answer.StatusCode, answer.Header
	if r.raw, err = io.ReadAll(answer.Body); err == nil && answer.StatusCode != http.StatusOK {
		text, _ := r.body()
		err = fmt.Errorf("%s: %d %.300s", request.URL.Path, answer.StatusCode, bytes.TrimSpace(text))
	}
	return r, err
}

func (c client) get(url string) ([]byte, error) {
	r, err := c.send(url, "", nil)
	if err != nil {
		return nil, err
	}
	return r.body()
}
