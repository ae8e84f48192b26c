package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/pgqueue/pgqueue/internal/parse"
	"github.com/pgqueue/pgqueue/pgqueue"
)

// set parses a JSON value into the field of r that m describes. The value of a command-line flag is passed as a JSON string, so flags and
// JSON input files accept the same formats.
func (m requestField) set(r *pgqueue.Request, value json.RawMessage) (err error) {
	switch field := m.field(r).(type) {
	case *json.RawMessage:
		*field = value // keep the raw text, so that large numbers lose no digits
	case *string:
		if m.kind == kindKey {
			*field, err = readKey(value)
		} else {
			*field, err = readString(value)
		}
	case *[]string:
		*field, err = readKeys(value)
	case *map[string]int:
		*field, err = readCosts(value)
	case *time.Duration:
		if *field, err = parse.Duration(unquoted(value)); err != nil && value[0] != '"' {
			return errors.New(`it must be a string with a unit, such as "30s", "10m" or "7d"`)
		}
	case *time.Time:
		*field, err = parse.Time(unquoted(value))
	case *bool:
		*field, err = parse.Bool(unquoted(value))
	case *int:
		*field, err = readInt(value)
	case **int:
		*field = new(int)
		**field, err = readInt(value)
	default:
		return fmt.Errorf("no parser for %T", field)
	}
	return err
}

// unquoted returns the contents of a JSON string, or the text of any other value.
func unquoted(value json.RawMessage) string {
	if isPlainString(value) {
		return string(value[1 : len(value)-1])
	}
	var text string
	if json.Unmarshal(value, &text) != nil {
		return string(value)
	}
	return text
}

// isPlainString reports whether value is a JSON string without escapes, which needs no decoding.
func isPlainString(value json.RawMessage) bool {
	return value[0] == '"' && bytes.IndexByte(value, '\\') < 0
}

func isNumber(value json.RawMessage) bool {
	return value[0] == '-' || '0' <= value[0] && value[0] <= '9'
}

func readInt(value json.RawMessage) (int, error) {
	if isNumber(value) {
		return parse.JSONInt(string(value))
	}
	return parse.Int(unquoted(value))
}

func readString(value json.RawMessage) (text string, err error) {
	if isPlainString(value) {
		return unquoted(value), nil
	}
	if json.Unmarshal(value, &text) != nil {
		return "", errors.New("it must be a string")
	}
	if hasLoneSurrogate(value, text) {
		return "", errors.New(`it has a \u escape that is an unpaired surrogate`)
	}
	return text, nil
}

// readKey parses a key from a JSON string or from an integer, such as a row ID in a file exported from a database.
func readKey(value json.RawMessage) (string, error) {
	switch {
	case !isNumber(value):
		return readString(value)
	case bytes.ContainsAny(value, ".eE"):
		return "", fmt.Errorf("keys are compared as text, and %.100s may have been rounded or reformatted; write a string or an integer", value)
	}
	return string(value), nil
}

func readKeys(value json.RawMessage) (keys []string, err error) {
	var items []json.RawMessage
	if json.Unmarshal(value, &items) != nil {
		return nil, errors.New("it must be an array of strings")
	}
	keys = make([]string, len(items))
	for i, item := range items {
		if keys[i], err = readKey(item); err != nil {
			return nil, fmt.Errorf("key %d: %w", i+1, err)
		}
	}
	return keys, nil
}

// hasLoneSurrogate reports whether value, a JSON string, has a \u escape for an unpaired UTF-16 surrogate. Decoding replaces such an escape
// with U+FFFD, which would make different keys equal. The function detects the replacement by checking whether decoded contains more U+FFFD
// characters than value does, counting both literal and escaped ones in value.
func hasLoneSurrogate(value json.RawMessage, decoded string) bool {
	plain := bytes.ReplaceAll(value, []byte(`\\`), nil)
	given := bytes.Count(plain, []byte("\ufffd")) + bytes.Count(bytes.ToLower(plain), []byte(`\ufffd`))
	return strings.Count(decoded, "\ufffd") > given
}
