package jsonb

import (
	"bytes"
	"cmp"
	"encoding/json"
	"slices"
	"strings"
)

// StoredValues returns how many bytes the values of a JSON object take in the binary form of jsonb, without the object's own keys and
// entries. ok is false if text is not a valid JSON object. The size is too low by a few bytes for each number with over 63 decimals or 256
// digits, and otherwise exact.
func StoredValues(text []byte) (size int, ok bool) {
	s := scanner{rest: text}
	if !json.Valid(text) || s.peek() != '{' {
		return 0, false
	}
	for _, m := range s.members() {
		size += m.size
	}
	return size, true
}

// word is the size of a container's header and of its entry for each key or value. Numbers and containers start at a multiple of it.
const word = 4

type stored struct {
	size    int
	aligned bool
}

// end returns the offset at which the value ends if it is appended at offset.
func (v stored) end(offset int) int {
	if v.aligned {
		offset = (offset + word - 1) / word * word
	}
	return offset + v.size
}

type member struct {
	stored

	key []byte
}

// scanner reads valid JSON. Decoding it would take several times as long, and many times its size in memory.
type scanner struct{ rest []byte }

// peek skips spaces and separators, and returns the next byte.
func (s *scanner) peek() byte {
	for s.rest[0] <= ' ' || s.rest[0] == ',' || s.rest[0] == ':' {
		s.take(1)
	}
	return s.rest[0]
}

func (s *scanner) take(n int) (taken []byte) {
	taken, s.rest = s.rest[:n], s.rest[n:]
	return taken
}

func (s *scanner) value() stored {
	size := word
	switch first := s.peek(); first {
	case '"':
		return stored{size: len(s.text())}
	case '[':
		for s.take(1); s.peek() != ']'; {
			size = s.value().end(size + word)
		}
		s.take(1)
	case '{':
		members := s.members()
		for _, m := range members {
			size += 2*word + len(m.key)
		}
		for _, m := range members {
			size = m.end(size)
		}
	default:
		literal := s.take(bytes.IndexAny(s.rest, ",]} \t\r\n"))
		if first == 't' || first == 'f' || first == 'n' {
			return stored{}
		}
		size = storedNumber(string(literal))
	}
	return stored{size: size, aligned: true}
}

// members reads an object, and returns its members in jsonb's order. Of those with the same key, it keeps the last.
func (s *scanner) members() []member {
	all := make([]member, 0, 4)
	for s.take(1); s.peek() != '}'; {
		all = append(all, member{key: s.text(), stored: s.value()})
	}
	s.take(1)
	slices.Reverse(all)
	slices.SortStableFunc(all, func(a, b member) int { return cmp.Or(len(a.key)-len(b.key), bytes.Compare(a.key, b.key)) })
	return slices.CompactFunc(all, func(a, b member) bool { return bytes.Equal(a.key, b.key) })
}

func (s *scanner) text() []byte {
	_, end := stringSize(s.rest, 0)
	quoted := s.take(end + 1)
	if bytes.IndexByte(quoted, '\\') < 0 {
		return quoted[1:end]
	}
	var text string
	_ = json.Unmarshal(quoted, &text) // it is a valid JSON string
	return []byte(text)
}

// storedNumber returns the size of a numeric. That has two bytes for each group of four digits, counted from the decimal point, except for
// groups of zeros at either end.
func storedNumber(number string) int {
	const header = 6
	digits, scale := splitNumber(strings.TrimPrefix(number, "-"))
	if digits == "" {
		return header
	}
	padding := (scale - len(digits)) & 3 // the zeros that fill up the first group
	return header + (padding+len(strings.TrimRight(digits, "0"))+3)/4*2
}
