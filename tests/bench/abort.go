package main

import "fmt"

// An abort is an error after which no figure would be valid. It unwinds the scenario as a panic, so only the
// goroutine of the scenario may raise it.
type abort struct{ error }

func abortf(format string, args ...any) { panic(abort{fmt.Errorf(format, args...)}) }

func check(err error) {
	if err != nil {
		panic(abort{err})
	}
}

func must[T any](v T, err error) T {
	check(err)
	return v
}

// attempt returns the error that aborted work.
func attempt(work func()) (err error) {
	defer func() {
		switch cause := recover().(type) {
		case nil:
		case abort:
			err = cause.error
		default:
			panic(cause)
		}
	}()
	work()
	return nil
}
