package main

import (
	"bytes"
	"compress/gzip"
	"encoding/binary"
	"fmt"
	"net/url"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"time"
)

const (
	pprofTimeField     = 9
	pprofDurationField = 10
)

// packUploads stores the profiles uncompressed, so that xz finds what they have in common.
func packUploads(path string, uploads []recordedUpload) {
	var plain []recordedUpload
	for _, u := range uploads {
		plain = append(plain, u.withFiles(slices.Clone))
	}
	command := exec.Command("xz", "--extreme", "--stdout")
	command.Stdin = bytes.NewReader(uploadLines(plain))
	check(os.WriteFile(path, must(command.Output()), 0o644))
}

func unpackUploads(path string) []recordedUpload {
	command := exec.Command("xz", "--decompress", "--stdout")
	command.Stdin = bytes.NewReader(must(os.ReadFile(path)))
	return parseUploads(must(command.Output()))
}

// end returns the time at which the profiles of the upload end.
func (u recordedUpload) end() time.Time {
	if u.isPush() {
		p := parseMessage(u.files()[0], new(error))
		return time.Unix(0, int64(p.number(pprofTimeField)+p.number(pprofDurationField)))
	}
	until, unit := timeParameter(must(url.Parse(u.Path)).Query().Get("until"))
	return time.Unix(0, until*int64(unit))
}

// timeParameter reads seconds or nanoseconds.
func timeParameter(text string) (number int64, unit time.Duration) {
	number = must(strconv.ParseInt(text, 10, 64))
	if number < 1e12 {
		return number, time.Second
	}
	return number, time.Nanosecond
}

// shifted moves all times by whole seconds, and compresses the profiles again.
func (u recordedUpload) shifted(by time.Duration) recordedUpload {
	by = by.Round(time.Second)
	if !u.isPush() {
		u = u.withQuery(func(values url.Values) {
			for _, name := range []string{"from", "until"} {
				number, unit := timeParameter(values.Get(name))
				values.Set(name, fmt.Sprint(number+int64(by/unit)))
			}
		})
	}
	return u.withFiles(func(file []byte) []byte {
		var compressed bytes.Buffer
		compressor := must(gzip.NewWriterLevel(&compressed, gzip.BestSpeed))
		must(compressor.Write(shiftedFile(slices.Clone(file), by)))
		check(compressor.Close())
		return compressed.Bytes()
	})
}

func shiftedFile(file []byte, by time.Duration) []byte {
	if bytes.HasPrefix(file, []byte("FLR\x00")) {
		// The header of a chunk has its size and its start. The times of events count from that start.
		for chunk := file; len(chunk) > 0; chunk = chunk[binary.BigEndian.Uint64(chunk[8:]):] {
			start, _ := jfrTimes(chunk)
			binary.BigEndian.PutUint64(chunk[32:], uint64(start.Add(by).UnixNano()))
		}
		return file
	}
	start := int64(parseMessage(file, new(error)).number(pprofTimeField))
	if start == 0 {
		return file
	}
	// In protobuf, the last value of a field counts.
	return putNumber(file, pprofTimeField, start+int64(by))
}

// relabelled replaces the service, and adds the pod and the version.
func (u recordedUpload) relabelled(service, pod, version string) recordedUpload {
	if !u.isPush() {
		return u.withQuery(func(values url.Values) {
			_, others, _ := strings.Cut(values.Get("name"), "{")
			values.Set("name", fmt.Sprintf("%s{pod=%s,version=%s,%s", service, pod, version, others))
		})
	}
	u.Body = replaceFields(u.Body, 1, func(series []byte) []byte {
		series = replaceFields(series, 1, func(pair []byte) []byte {
			if string(parseMessage(pair, new(error)).last(1).data) == "service_name" {
				return labelPair("service_name", service)
			}
			return pair
		})
		series = putBytes(series, 1, labelPair("pod", pod))
		return putBytes(series, 1, labelPair("version", version))
	})
	return u
}

func labelPair(name, value string) []byte { return putBytes(putBytes(nil, 1, name), 2, value) }

func (u recordedUpload) withQuery(change func(url.Values)) recordedUpload {
	address := must(url.Parse(u.Path))
	values := address.Query()
	change(values)
	u.Path = address.Path + "?" + values.Encode()
	return u
}
