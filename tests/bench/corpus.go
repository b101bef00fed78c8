package main

import (
	"embed"
	"io/fs"
	"os"
)

//go:embed corpus
var builtInCorpus embed.FS

// A corpus has captured profiles of real programs, as PROGRAM/KIND.pb.gz.
type corpus struct{ files fs.FS }

// openCorpus returns the built-in corpus if dir is empty.
func openCorpus(dir string) corpus {
	if dir == "" {
		return corpus{must(fs.Sub(builtInCorpus, "corpus"))}
	}
	must(os.Stat(dir))
	return corpus{os.DirFS(dir)}
}

// programs returns the names in alphabetical order.
func (c corpus) programs() (names []string) {
	for _, entry := range must(fs.ReadDir(c.files, ".")) {
		if entry.IsDir() {
			names = append(names, entry.Name())
		}
	}
	if len(names) == 0 {
		abortf("the corpus has no folders of programs")
	}
	return names
}

func (c corpus) profile(program, kind string) (p *profile) {
	path := program + "/" + kind + ".pb.gz"
	b, err := gunzip(must(fs.ReadFile(c.files, path)))
	if err == nil {
		p, err = decodeProfile(b)
	}
	if err != nil {
		abortf("%s of the corpus: %w", path, err)
	}
	if len(p.samples) == 0 {
		abortf("%s of the corpus has no samples", path)
	}
	return p
}
