package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

type block struct {
	Block         string
	Level, Series int
}

// blocks returns the live blocks.
func (s *server) blocks() ([]block, error) {
	var list struct{ Blocks []block }
	body, err := s.client.get(s.urlOf("compactor") + "/api/v1/blocks")
	if err == nil {
		err = json.Unmarshal(body, &list)
	}
	if err == nil && list.Blocks == nil {
		err = errors.New("the answer has no list of blocks")
	}
	return list.Blocks, err
}

// byLevel describes the number of blocks of each compaction level.
func byLevel(blocks []block) string {
	counts := map[int]int{}
	for _, b := range blocks {
		counts[b.Level]++
	}
	text := fmt.Sprint(len(blocks), " blocks")
	for _, level := range slices.Sorted(maps.Keys(counts)) {
		text += fmt.Sprintf(" L%d:%d", level, counts[level])
	}
	return text
}

// storage is the size of the live blocks, and of the latest snapshot of the index.
type storage struct {
	blocks            []block
	profiles          float64
	bytes, indexBytes float64
	bytesByKindOfFile map[string]float64
}

// storage reads the folder of the bucket, so it requires a server that the benchmark has started.
func (s *server) storage() storage {
	tenant := s.tenantDir()
	blocks, folder := s.liveBlocks()
	st := storage{blocks: blocks, profiles: float64(s.ledger.totals().profiles), bytesByKindOfFile: map[string]float64{}}
	for _, b := range st.blocks {
		check(filepath.WalkDir(filepath.Join(folder, b.Block), func(_ string, file fs.DirEntry, err error) error {
			if err == nil && !file.IsDir() {
				size := float64(must(file.Info()).Size())
				st.bytes += size
				st.bytesByKindOfFile[kindOfFile(file.Name())] += size
			}
			return err
		}))
	}
	for _, snapshot := range must(filepath.Glob(filepath.Join(tenant, "index", "0*.json.zst"))) {
		if info, err := os.Stat(snapshot); err == nil {
			st.indexBytes = float64(info.Size())
		}
	}
	return st
}

// liveBlocks also returns the folder of the blocks. Pyroscope has no list of them, and marks a dead one with a file.
func (s *server) liveBlocks() (blocks []block, folder string) {
	if len(s.filesOf("phlaredb")) == 0 {
		return must(s.blocks()), filepath.Join(s.tenantDir(), "blocks")
	}
	for _, meta := range s.filesOf("phlaredb/*/meta.json") {
		if id := filepath.Base(filepath.Dir(meta)); len(s.filesOf("phlaredb/"+id+"/deletion-mark.json")) == 0 {
			blocks = append(blocks, block{Block: id})
		}
	}
	return blocks, filepath.Join(s.tenantDir(), "phlaredb")
}

// filesOf returns the paths in the tenant's folder that match a pattern.
func (s *server) filesOf(pattern string) []string {
	return must(filepath.Glob(filepath.Join(s.tenantDir(), pattern)))
}

func (s *server) bytesOf(pattern string) (bytes float64) {
	for _, file := range s.filesOf(pattern) {
		bytes += float64(must(os.Stat(file)).Size())
	}
	return bytes
}

func kindOfFile(name string) string {
	kind := name[:strings.IndexAny(name+".", "._")]
	if slices.Contains([]string{"stacktraces", "fn", "locations", "functions"}, kind) {
		return "symbols"
	}
	return kind
}

func (st storage) kindsOfFiles() []string { return slices.Sorted(maps.Keys(st.bytesByKindOfFile)) }

func (st storage) String() string {
	series := 0
	for _, b := range st.blocks {
		series += b.Series
	}
	text := fmt.Sprintf("%s, %d series rows, meta %.0f kB, index %.0f kB; bytes a profile: all %.0f",
		byLevel(st.blocks), series, st.bytesByKindOfFile["meta"]/1e3, st.indexBytes/1e3, st.bytes/st.profiles)
	for _, kind := range st.kindsOfFiles() {
		text += fmt.Sprintf(" %s %.0f", kind, st.bytesByKindOfFile[kind]/st.profiles)
	}
	return text
}
