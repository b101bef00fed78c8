package main

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"time"
)

const (
	keysPerPage  = 1000
	blocksPrefix = "anonymous/blocks/"
)

// list returns the page of a listing that follows a key. The prefix is a folder.
func (c *countingS3) list(prefix, after string, folders bool) string {
	c.files.RLock()
	defer c.files.RUnlock()
	keys := c.keysAfter(prefix, after, folders, keysPerPage+1)
	var page strings.Builder
	page.WriteString("<ListBucketResult>")
	if len(keys) > keysPerPage {
		keys = keys[:keysPerPage]
		fmt.Fprintf(&page, "<IsTruncated>true</IsTruncated><NextContinuationToken>%s</NextContinuationToken>", keys[keysPerPage-1])
	}
	for _, key := range keys {
		if strings.HasSuffix(key, "/") {
			fmt.Fprintf(&page, "<CommonPrefixes><Prefix>%s</Prefix></CommonPrefixes>", key)
		} else if info, err := os.Stat(c.path(key)); err == nil {
			fmt.Fprintf(&page, "<Contents><Key>%s</Key><Size>%d</Size><LastModified>%s</LastModified></Contents>",
				key, info.Size(), info.ModTime().UTC().Format(time.RFC3339))
		}
	}
	return page.String() + "</ListBucketResult>"
}

// keysAfter returns the first keys of objects below a folder, or those of its own objects and folders.
func (c *countingS3) keysAfter(prefix, after string, folders bool, limit int) (keys []string) {
	for _, key := range c.children(prefix, after, folders, limit) {
		if len(keys) == limit {
			break
		}
		if strings.HasSuffix(key, "/") && !folders {
			keys = append(keys, c.keysAfter(key, after, false, limit-len(keys))...)
		} else if key > after {
			keys = append(keys, key)
		}
	}
	return keys
}

// children returns the sorted keys in a folder that can have anything after a key. Those of folders end with a slash.
func (c *countingS3) children(prefix, after string, withEmptyBlocks bool, limit int) (keys []string) {
	entries, _ := os.ReadDir(c.path(prefix)) // a missing folder is empty
	for _, entry := range entries {
		key := prefix + entry.Name()
		if entry.IsDir() {
			key += "/"
		}
		if key > after || strings.HasPrefix(after, key) {
			keys = append(keys, key)
		}
	}
	if prefix == blocksPrefix && withEmptyBlocks {
		first, _ := slices.BinarySearch(c.emptyBlocks, strings.TrimPrefix(after, prefix))
		for _, id := range c.emptyBlocks[first:min(first+limit, len(c.emptyBlocks))] {
			keys = append(keys, prefix+id+"/")
		}
	}
	slices.Sort(keys)
	return keys
}

func (c *countingS3) isInEmptyBlock(key string) bool {
	id, _, _ := strings.Cut(strings.TrimPrefix(key, "/"+blocksPrefix), "/")
	_, found := slices.BinarySearch(c.emptyBlocks, id)
	return found
}
