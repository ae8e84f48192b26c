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
