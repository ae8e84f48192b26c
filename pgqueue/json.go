package pgqueue

import (
	"bytes"
	"encoding/json"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/pgqueue/pgqueue/internal/jsonb"
)

func hasNUL(s string) bool { return strings.IndexByte(s, 0) >= 0 }

// checkJSON rejects JSON that PostgreSQL's jsonb cannot store: bad syntax, U+0000, lone surrogates, invalid UTF-8 and numbers outside the
// range of the type numeric. The parameter what is the value's name in the error message.
//
// It also rejects values that are nested too deeply or larger than maxJSONBytes, because sending one would delay the other enqueues in the
// same batch. The size counts each number with all its digits written out, as PostgreSQL prints it. For example, 1e131000 counts as
// 131,001 bytes.
func checkJSON(what string, text json.RawMessage) error {
	return checkJSONSize(what, text, maxJSONBytes)
}

// checkJSONSize is like checkJSON, but also rejects a value of more than limit bytes. It measures the size as the database does.
func checkJSONSize(what string, text json.RawMessage, limit int) error {
	if text == nil {
		return nil
	}
	if !utf8.Valid(text) {
		return invalidArgument("%s is not valid UTF-8", what)
	}
	if len(text) > 2*jsonb.MaxDepth && jsonb.Depth(text) > jsonb.MaxDepth {
		return invalidArgument("%s is nested more than %d levels deep", what, jsonb.MaxDepth)
	}
	if !json.Valid(text) {
		return invalidArgument("%s is not valid JSON: %s", what, clip(text))
	}
	if jsonb.TooManyValues(text) {
		return invalidArgument("%s has more than %d keys and values, which PostgreSQL's JSON cannot hold", what, jsonb.MaxValues)
	}
	if bad := badEscape(text); bad != "" {
		return invalidArgument("%s has %s, which PostgreSQL's JSON cannot hold", what, bad)
	}
	size, bad := jsonb.Size(text)
	if bad != nil {
		return invalidArgument("%s has the number %s, which PostgreSQL's JSON cannot hold", what, clip(bad))
	}
	if size > maxJSONBytes {
		return invalidArgument("%s has, with its numbers written out, more than the %d bytes that PostgreSQL's JSON can hold", what, maxJSONBytes)
	}
	if size > limit {
		return invalidArgument("%s has %d bytes, at most %d are allowed", what, size, limit)
	}
	return nil
}

// maxJSONBytes is the maximum size of a jsonb value in bytes, and so the largest payload limit that a task type can declare.
const maxJSONBytes = 1<<28 - 1

// badEscape returns a description of the first escape sequence in text that jsonb would reject, or "" if there is none. text must be valid
// JSON.
func badEscape(text []byte) string {
	for {
		i := bytes.IndexByte(text, '\\')
		if i < 0 {
			return ""
		}
		text = text[i:]
		if text[1] != 'u' {
			text = text[2:]
			continue
		}
		unit := hexUnit(text)
		switch {
		case unit == 0:
			return `\u0000`
		// A UTF-16 high surrogate (D800 to DBFF) must be followed by a low one (DC00 to DFFF). Each escape is 6 bytes long.
		case unit >= 0xd800 && unit < 0xdc00:
			if next := hexUnit(text[6:]); next < 0xdc00 || next > 0xdfff {
				return "the lone surrogate " + string(text[:6])
			}
			text = text[12:]
		case unit >= 0xdc00 && unit <= 0xdfff:
			return "the lone surrogate " + string(text[:6])
		default:
			text = text[6:]
		}
	}
}

// hexUnit returns the value of the \uXXXX escape at the beginning of text, or -1 if there is none.
func hexUnit(text []byte) int {
	if len(text) < 6 || text[0] != '\\' || text[1] != 'u' {
		return -1
	}
	n, err := strconv.ParseUint(string(text[2:6]), 16, 16)
	if err != nil {
		return -1
	}
	return int(n)
}

func clip(text []byte) string {
	const limit = 80
	if len(text) <= limit {
		return string(text)
	}
	return strings.ToValidUTF8(string(text[:limit]), "") + "…"
}

// cleanText replaces NUL and invalid UTF-8, which PostgreSQL's text cannot store, so that a handler's error never makes writing its outcome
// fail.
func cleanText(s string) string {
	return strings.ReplaceAll(strings.ToValidUTF8(s, "\ufffd"), "\x00", "\ufffd")
}
