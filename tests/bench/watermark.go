package main

import "sync"

// A watermark follows numbered requests that are answered out of order.
type watermark struct {
	mutex sync.Mutex
	first int
	ahead map[int]bool
}

func (w *watermark) answered(n int) {
	w.mutex.Lock()
	defer w.mutex.Unlock()
	if w.ahead == nil {
		w.ahead = map[int]bool{}
	}
	for w.ahead[n] = true; w.ahead[w.first]; w.first++ {
		delete(w.ahead, w.first)
	}
}

func (w *watermark) firstUnanswered() int {
	w.mutex.Lock()
	defer w.mutex.Unlock()
	return w.first
}
