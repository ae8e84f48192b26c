// Package parse parses the values that users enter in flags, files and web forms, such as durations, times and task IDs.
//
// Each parser accepts any unambiguous way of writing a value, and ignores surrounding whitespace. It rejects ambiguous input with an error
// that explains the ambiguity. Errors do not name the flag or field; the caller adds that.
//
// Cron expressions and the time zones of schedules are parsed in SQL instead, so that all clients use the same parser.
package parse

import (
	"errors"
	"fmt"
	"math/big"
	"regexp"
	"strconv"
	"strings"

	"github.com/google/uuid"
)

// errSyntax means that the input matches no known format, so there is no more specific cause to report.
var errSyntax = errors.New("unknown spelling")

// withCause returns an error with the message expected, which describes valid input. It appends cause to the message, unless cause is
// errSyntax.
func withCause(expected string, cause error) error {
	if errors.Is(cause, errSyntax) {
		return errors.New(expected)
	}
	return fmt.Errorf("%s: %w", expected, cause)
}

// checkLength returns an error for text that is too long to be a time or a duration. Parsing takes much more memory than the text has.
func checkLength(text string) error {
	const maxBytes = 200
	if size := len(strings.TrimSpace(text)); size > maxBytes {
		return fmt.Errorf("it has %d bytes, at most %d are allowed", size, maxBytes)
	}
	return nil
}

// squeeze trims text and replaces each run of whitespace, including no-break spaces, with one space.
func squeeze(text string) string { return strings.Join(strings.Fields(text), " ") }

// ID parses a complete (not abbreviated) task ID, with or without hyphens or braces.
func ID(text string) (uuid.UUID, error) {
	id, err := uuid.Parse(strings.TrimSpace(text))
	if err != nil {
		return uuid.Nil, fmt.Errorf("%.100q is not a task ID such as 0197e2c4-5f1a-7b3c-8d2e-9f0a1b2c3d4e", text)
	}
	return id, nil
}

var idSuffix = regexp.MustCompile(`^[0-9a-fA-F-]{4,36}$`)

// IsIDSuffix reports whether text can be the last 4 or more characters of a task ID, which users may give in place of the full ID.
func IsIDSuffix(text string) bool { return idSuffix.MatchString(strings.TrimSpace(text)) }

var (
	// The bounds on the number of digits keep JSONInt's exact arithmetic cheap for any input.
	decimalNumber = regexp.MustCompile(`^[+-]?\d{1,40}(\.\d{0,40})?([eE][+-]?\d{1,3})?$`)
	groupedNumber = regexp.MustCompile(`^[+-]?[1-9]\d{0,2}[.,]\d{3}$`)
	errNotWhole   = errors.New("it must be a whole number")
)

// Int parses a whole number in decimal, such as 5, +5, 05, 5.0 or 5e0. It never rounds.
func Int(text string) (int, error) {
	text = strings.TrimSpace(text)
	if groupedNumber.MatchString(text) {
		return 0, fmt.Errorf("%w: %s could have a decimal or a thousands separator", errNotWhole, text)
	}
	return JSONInt(text)
}

// JSONInt is like [Int], but parses a JSON number, in which a point is always a decimal point. For example, JSONInt reads 1.000 as 1,
// whereas Int rejects it because the point could be a thousands separator.
func JSONInt(text string) (int, error) {
	if !decimalNumber.MatchString(text) {
		return 0, errNotWhole
	}
	if n, err := strconv.Atoi(text); err == nil {
		return n, nil
	}
	exact, ok := new(big.Rat).SetString(text)
	if !ok || !exact.IsInt() {
		return 0, errNotWhole
	}
	n, err := strconv.Atoi(exact.Num().String())
	if err != nil {
		return 0, fmt.Errorf("%w: %s is out of range", errNotWhole, text)
	}
	return n, nil
}

// Bool parses a boolean in Go's or PostgreSQL's spelling.
func Bool(text string) (bool, error) {
	switch strings.ToLower(strings.TrimSpace(text)) {
	case "true", "t", "yes", "y", "on", "1":
		return true, nil
	case "false", "f", "no", "n", "off", "0":
		return false, nil
	}
	return false, errors.New("it must be true or false")
}
