package main

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/pgqueue/pgqueue/internal/parse"
)

func TestPrintedValuesReadBack(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 1))
	for range 1000 {
		d := time.Duration(r.Int64() >> r.IntN(50))
		if got, err := parse.Duration(age(d)); err != nil || got > d || age(got) != age(d) {
			t.Fatalf("%q reads back as %v, %v", age(d), got, err)
		}
		at := time.UnixMilli(r.Int64N(4e12))
		if got, err := parse.Time(when(at)); err != nil || !got.Equal(at) {
			t.Fatalf("%q reads back as %v, %v", when(at), got, err)
		}
	}
}
