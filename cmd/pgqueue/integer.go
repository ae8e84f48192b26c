package main

import (
	"strconv"

	"github.com/pgqueue/pgqueue/internal/parse"
)

// integer is a flag value that [parse.Int] parses.
type integer int

func (i *integer) String() string { return strconv.Itoa(int(*i)) }
func (i *integer) Type() string   { return "int" }

func (i *integer) Set(text string) error {
	n, err := parse.Int(text)
	*i = integer(n)
	return err
}
