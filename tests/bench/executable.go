package main

import (
	"debug/elf"
	"encoding/hex"
	"path/filepath"
	"slices"
)

// An executable is an ELF file, in which profiles of the corpus get their addresses.
type executable struct {
	path      string
	code      mapping
	functions []elf.Symbol
}

func openExecutable(path string) *executable {
	file := must(elf.Open(path))
	defer file.Close()
	const noteHeaderBytes = 16
	note := file.Section(".note.gnu.build-id")
	at := slices.IndexFunc(file.Progs, func(p *elf.Prog) bool { return p.Type == elf.PT_LOAD && p.Flags&elf.PF_X != 0 })
	if note == nil || note.Size <= noteHeaderBytes || at < 0 || file.Progs[at].Filesz == 0 {
		abortf("%s has no GNU build id or no code", path)
	}
	segment, id := file.Progs[at], hex.EncodeToString(must(note.Data())[noteHeaderBytes:])
	code := mapping{start: segment.Vaddr, limit: segment.Vaddr + segment.Memsz, offset: segment.Off, file: filepath.Base(path), buildID: id}
	functions := slices.DeleteFunc(must(file.Symbols()), func(s elf.Symbol) bool {
		return elf.ST_TYPE(s.Info) != elf.STT_FUNC || s.Size == 0 || s.Value < code.start || s.Value >= code.limit
	})
	if len(functions) == 0 {
		abortf("%s has no symbols of functions", path)
	}
	return &executable{path, code, functions}
}

// place returns a profile without samples and names. It has the locations of a program, and those of one function
// are in one function of the file.
func (e *executable) place(p *program) *profile {
	placed := &profile{sampleTypes: cpuTypes, periodType: cpuTime, period: cpuPeriod, duration: usualInterval, mappings: []mapping{e.code}}
	for _, l := range p.locations {
		key := l.address
		if len(l.lines) > 0 {
			key = randomFor(0, p.functions[l.lines[len(l.lines)-1].function].name).Uint64()
		}
		function := e.functions[key%uint64(len(e.functions))]
		placed.locations = append(placed.locations, location{address: function.Value + mix(l.address)%function.Size})
	}
	return placed
}
