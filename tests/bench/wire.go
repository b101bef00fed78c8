package main

import (
	"encoding/binary"
	"errors"
	"math"
)

// The protobuf wire format, as far as pprof, OTLP and Pyroscope's API use it.

const (
	wireVarint  = 0
	wireFixed64 = 1
	wireBytes   = 2
	wireFixed32 = 5
)

var errWire = errors.New("malformed protobuf")

func putTag(b []byte, field, wireType int) []byte {
	return binary.AppendUvarint(b, uint64(field<<3|wireType))
}

// putNumber omits a zero.
func putNumber[T int | int64 | uint64](b []byte, field int, v T) []byte {
	if v == 0 {
		return b
	}
	return binary.AppendUvarint(putTag(b, field, wireVarint), uint64(v))
}

func putFixed64(b []byte, field int, v uint64) []byte {
	return binary.LittleEndian.AppendUint64(putTag(b, field, wireFixed64), v)
}

func putDouble(b []byte, field int, v float64) []byte {
	return putFixed64(b, field, math.Float64bits(v))
}

func putPacked(b []byte, field int, values ...int) []byte {
	var packed []byte
	for _, v := range values {
		packed = binary.AppendUvarint(packed, uint64(v))
	}
	return putBytes(b, field, packed)
}

// putLength begins a field whose bytes the caller appends.
func putLength(b []byte, field, length int) []byte {
	return binary.AppendUvarint(putTag(b, field, wireBytes), uint64(length))
}

func putBytes[T string | []byte](b []byte, field int, v T) []byte {
	return append(putLength(b, field, len(v)), v...)
}

// A field has either a number or data.
type field struct {
	id     int
	number uint64
	data   []byte
}

// A message is a list of fields. It and its nested messages share the first error of decoding.
type message struct {
	fields []field
	err    *error
}

func parseMessage(b []byte, err *error) message {
	m := message{err: err}
	for len(b) > 0 {
		tag, n := binary.Uvarint(b)
		if n <= 0 {
			*err = errWire
			break
		}
		f, size := field{id: int(tag >> 3)}, 0
		b = b[n:]
		switch wireType := tag & 7; {
		case wireType == wireVarint:
			f.number, size = binary.Uvarint(b)
		case wireType == wireFixed64 && len(b) >= 8:
			f.number, size = binary.LittleEndian.Uint64(b), 8
		case wireType == wireFixed32 && len(b) >= 4:
			f.number, size = uint64(binary.LittleEndian.Uint32(b)), 4
		case wireType == wireBytes:
			if length, n := binary.Uvarint(b); n > 0 && length <= uint64(len(b)-n) {
				size = n + int(length)
				f.data = b[n:size]
			}
		}
		if size <= 0 {
			*err = errWire
			break
		}
		m.fields, b = append(m.fields, f), b[size:]
	}
	return m
}

func (m message) last(id int) (last field) {
	for _, f := range m.fields {
		if f.id == id {
			last = f
		}
	}
	return last
}

func (m message) number(id int) uint64 { return m.last(id).number }

func (m message) message(id int) message { return parseMessage(m.last(id).data, m.err) }

func (m message) messages(id int) (all []message) {
	for _, f := range m.fields {
		if f.id == id {
			all = append(all, parseMessage(f.data, m.err))
		}
	}
	return all
}

func (m message) strings(id int) (all []string) {
	for _, f := range m.fields {
		if f.id == id {
			all = append(all, string(f.data))
		}
	}
	return all
}

// numbers returns a repeated field, packed or not.
func (m message) numbers(id int) (all []uint64) {
	for _, f := range m.fields {
		if f.id != id {
			continue
		}
		if f.data == nil {
			all = append(all, f.number)
		}
		for b := f.data; len(b) > 0; {
			v, n := binary.Uvarint(b)
			if n <= 0 {
				*m.err = errWire
				break
			}
			all, b = append(all, v), b[n:]
		}
	}
	return all
}

// replaceFields changes each field with an id, in a message whose fields are all strings or messages.
func replaceFields(b []byte, id int, change func([]byte) []byte) (changed []byte) {
	var err error
	for _, f := range parseMessage(b, &err).fields {
		if f.id == id {
			f.data = change(f.data)
		}
		changed = putBytes(changed, f.id, f.data)
	}
	check(err)
	return changed
}
