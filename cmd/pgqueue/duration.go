package main

import (
	"time"

	"github.com/pgqueue/pgqueue/internal/parse"
)

// duration is a flag value that [parse.Duration] parses.
type duration time.Duration

func (d *duration) String() string {
	if *d == 0 {
		return ""
	}
	return time.Duration(*d).String()
}

func (d *duration) Set(text string) error {
	length, err := parse.Duration(text)
	*d = duration(length)
	return err
}

func (d *duration) Type() string { return "duration" }
