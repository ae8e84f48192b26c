package jsonb

import (
	"bytes"
	"encoding/json"
	"iter"
)

// MaxDepth is how many arrays and objects may enclose each other in a new value. Stored values can be deeper, even beyond the 10,000 levels
// that encoding/json reads.
const MaxDepth = 500

// maxIndented is the deepest nesting that Indent accepts. Indented text grows with the product of its length and its depth.
const maxIndented = 32

// Depth returns the greatest number of arrays and objects that enclose each other in text. It does not check the syntax.
func Depth(text []byte) (deepest int) {
	depth := 0
	for i := range outsideStrings(text) {
		switch text[i] {
		case '[', '{':
			depth++
			deepest = max(deepest, depth)
		case ']', '}':
			depth--
		}
	}
	return deepest
}

// MaxValues is how many array elements, keys and values a JSON value may contain. PostgreSQL cannot allocate a longer array or object.
const MaxValues = 1 << 24

// TooManyValues reports whether text, which must be valid JSON, exceeds [MaxValues].
func TooManyValues(text []byte) bool {
	if len(text) <= 2*MaxValues {
		return false
	}
	values := 1
	for i := range outsideStrings(text) {
		if text[i] == ',' || text[i] == ':' {
			values++
		}
	}
	return values > MaxValues
}

// Members yields the JSON text of each key and value of object, which must be a valid JSON object. Unlike a json.Decoder, it neither
// checks nor copies the text.
func Members(object []byte) iter.Seq2[[]byte, []byte] {
	return func(yield func(key, value []byte) bool) {
		depth, start, colon := 0, bytes.IndexByte(object, '{')+1, 0
		for i := range outsideStrings(object) {
			switch c := object[i]; {
			case depth == 1 && c == ':':
				colon = i
			case depth == 1 && (c == ',' || c == '}'):
				if colon > start && !yield(bytes.TrimSpace(object[start:colon]), bytes.TrimSpace(object[colon+1:i])) {
					return
				}
				start = i + 1
			case c == '[' || c == '{':
				depth++
			case c == ']' || c == '}':
				depth--
			}
		}
	}
}

// Compact returns valid JSON of any depth without the whitespace between its tokens.
func Compact(text []byte) []byte {
	out, start := make([]byte, 0, len(text)), 0
	for i := range outsideStrings(text) {
		if text[i] <= ' ' {
			out, start = append(out, text[start:i]...), i+1
		}
	}
	return append(out, text[start:]...)
}

// Indent formats JSON for people. It returns text unchanged if that is invalid or deeply nested.
func Indent(text []byte) string {
	var indented bytes.Buffer
	if Depth(text) > maxIndented || json.Indent(&indented, text, "", "  ") != nil {
		return string(text)
	}
	return indented.String()
}

// outsideStrings yields the index of each byte of text that is not part of a JSON string.
func outsideStrings(text []byte) iter.Seq[int] {
	return func(yield func(int) bool) {
		inString := false
		for i := 0; i < len(text); i++ {
			switch {
			case text[i] == '"':
				inString = !inString
			case inString && text[i] == '\\':
				i++
			case !inString && !yield(i):
				return
			}
		}
	}
}
