package main

import (
	"bytes"
	"compress/flate"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"sync"
	"time"
)

// A pprof is an encoded and compressed profile without its end. Its deflate stream stops at a byte boundary, so
// that fields can be appended at push time without compressing it again.
type pprof struct {
	deflated  []byte
	crc, size uint32 // of the inflated bytes
	texts     int    // entries of the string table
	types     int
	samples   int
	cpuNanos  int64
}

// A variation changes the symbols of a profile while it is encoded. Its zero value changes nothing.
type variation struct {
	location func(location) location
	function func(index int, f function) function
}

// An encoder lays a profile out as Go's runtime/pprof does: only the symbols that the samples use, with ids in the
// order of first use, and the strings last.
type encoder struct {
	out, inner, packed       []byte
	textIDs                  map[string]int
	texts                    []string
	locationIDs, functionIDs []int
	locations, functions     int
	deflate                  *flate.Writer
	deflated                 bytes.Buffer
}

var encoders = sync.Pool{New: func() any {
	deflate, _ := flate.NewWriter(nil, flate.BestSpeed) // fails only for an invalid level
	return &encoder{textIDs: map[string]int{}, deflate: deflate}
}}

func encode(p *profile, v variation) *pprof {
	e := encoders.Get().(*encoder)
	defer encoders.Put(e)
	e.profile(p, v)
	// Writes to a buffer do not fail.
	e.deflated.Reset()
	e.deflate.Reset(&e.deflated)
	e.deflate.Write(e.out)
	e.deflate.Flush()
	return &pprof{deflated: bytes.Clone(e.deflated.Bytes()), crc: crc32.ChecksumIEEE(e.out), size: uint32(len(e.out)),
		texts: len(e.texts), types: p.storedTypes(), samples: len(p.samples), cpuNanos: p.cpuNanos()}
}

func (e *encoder) profile(p *profile, v variation) {
	e.out, e.texts, e.locations, e.functions = e.out[:0], e.texts[:0], 0, 0
	e.locationIDs = append(e.locationIDs[:0], make([]int, len(p.locations))...)
	e.functionIDs = append(e.functionIDs[:0], make([]int, len(p.functions))...)
	clear(e.textIDs)
	e.text("")
	e.valueType(11, p.periodType)
	e.out = putNumber(e.out, 12, p.period)
	for _, t := range p.sampleTypes {
		e.valueType(1, t)
	}
	e.out = putNumber(e.out, 10, p.duration.Nanoseconds())
	for _, s := range p.samples {
		for _, l := range s.stack {
			if e.locationIDs[l] == 0 {
				e.location(p, v, l)
			}
		}
		e.sample(s)
	}
	for i, m := range p.mappings {
		e.out = putMapping(e.out, i+1, m, e.text(m.file), e.text(m.buildID))
	}
	for _, s := range e.texts {
		e.out = putBytes(e.out, 6, s)
	}
}

func (e *encoder) text(s string) int {
	id, known := e.textIDs[s]
	if !known {
		id = len(e.texts)
		e.textIDs[s], e.texts = id, append(e.texts, s)
	}
	return id
}

func (e *encoder) valueType(field int, t valueType) {
	e.inner = putNumber(putNumber(e.inner[:0], 1, e.text(t.name)), 2, e.text(t.unit))
	e.out = putBytes(e.out, field, e.inner)
}

// location writes a location, and then those of its functions that are new.
func (e *encoder) location(p *profile, v variation, index int) {
	l := p.locations[index]
	if v.location != nil {
		l = v.location(l)
	}
	e.locations++
	e.locationIDs[index] = e.locations
	e.inner = putNumber(putNumber(putNumber(e.inner[:0], 1, e.locations), 2, l.mapping+1), 3, l.address)
	added := make([]int, 0, 8)
	for _, line := range l.lines {
		if e.functionIDs[line.function] == 0 {
			e.functions++
			e.functionIDs[line.function], added = e.functions, append(added, line.function)
		}
		e.packed = putNumber(putNumber(e.packed[:0], 1, e.functionIDs[line.function]), 2, line.number)
		e.inner = putBytes(e.inner, 4, e.packed)
	}
	e.out = putBytes(e.out, 4, e.inner)
	for _, i := range added {
		f := p.functions[i]
		if v.function != nil {
			f = v.function(i, f)
		}
		e.inner = putNumber(putNumber(e.inner[:0], 1, e.functionIDs[i]), 2, e.text(f.name))
		e.inner = putNumber(putNumber(putNumber(e.inner, 3, e.text(f.systemName)), 4, e.text(f.file)), 5, f.startLine)
		e.out = putBytes(e.out, 5, e.inner)
	}
}

func (e *encoder) sample(s sample) {
	e.packed = e.packed[:0]
	for _, l := range s.stack {
		e.packed = binary.AppendUvarint(e.packed, uint64(e.locationIDs[l]))
	}
	e.inner, e.packed = putBytes(e.inner[:0], 1, e.packed), e.packed[:0]
	for _, v := range s.values {
		e.packed = binary.AppendUvarint(e.packed, uint64(v))
	}
	e.inner = putBytes(e.inner, 2, e.packed)
	if s.span != 0 {
		e.label("span_id", spanID(s.span))
	}
	if s.traceID != "" {
		e.label("trace_id", s.traceID)
	}
	if s.spanName != "" {
		e.label("span_name", s.spanName)
	}
	if s.endpoint != "" {
		e.label("endpoint", s.endpoint)
	}
	e.out = putBytes(e.out, 2, e.inner)
}

func (e *encoder) label(name, value string) {
	e.packed = putNumber(putNumber(e.packed[:0], 1, e.text(name)), 2, e.text(value))
	e.inner = putBytes(e.inner, 3, e.packed)
}

func spanID(span uint64) string { return fmt.Sprintf("%016x", span) }

// putMapping takes the file and the build id as indexes of the string table.
func putMapping(b []byte, id int, m mapping, file, buildID int) []byte {
	inner := putNumber(putNumber(putNumber(make([]byte, 0, 64), 1, id), 2, m.start), 3, m.limit)
	inner = putNumber(putNumber(putNumber(inner, 4, m.offset), 5, file), 6, buildID)
	for i, has := range m.has {
		if has {
			inner = putNumber(inner, 7+i, 1)
		}
	}
	return putBytes(b, 3, inner)
}

// gzip completes the profile with its time, and with its only mapping if it was encoded without one. The result is
// an ordinary gzip member, whose last deflate block is stored.
func (p *pprof) gzip(at time.Time, late *mapping) []byte {
	end := putNumber(make([]byte, 0, 128), 9, at.UnixNano())
	if late != nil {
		end = putBytes(putBytes(putMapping(end, 1, *late, p.texts, p.texts+1), 6, late.file), 6, late.buildID)
	}
	const header, lastStoredBlock = "\x1f\x8b\x08\x00\x00\x00\x00\x00\x04\xff", 1
	le := binary.LittleEndian
	b := append(append(make([]byte, 0, len(p.deflated)+len(end)+32), header...), p.deflated...)
	b = append(le.AppendUint16(le.AppendUint16(append(b, lastStoredBlock), uint16(len(end))), ^uint16(len(end))), end...)
	return le.AppendUint32(le.AppendUint32(b, crc32.Update(p.crc, crc32.IEEETable, end)), p.size+uint32(len(end)))
}
