package main

import (
	"bytes"
	"sync"
)

const (
	entryBytes   = 256 << 10
	recentVisits = 8
	cacheEntries = 300
)

var (
	entriesMutex       sync.Mutex
	visits, thumbnails [][]byte
)

func rememberVisit() {
	entriesMutex.Lock()
	defer entriesMutex.Unlock()
	visits = append(visits, bytes.Repeat([]byte{1}, entryBytes))
	if fault != "leak" && len(visits) > recentVisits {
		visits = visits[1:]
	}
}

func cacheThumbnail() {
	entriesMutex.Lock()
	defer entriesMutex.Unlock()
	if fault == "cache" && len(thumbnails) < cacheEntries {
		thumbnails = append(thumbnails, bytes.Repeat([]byte{2}, entryBytes))
	}
}
