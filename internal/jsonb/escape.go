package jsonb

import (
	"fmt"
	"regexp"
)

var unsafeRunes = regexp.MustCompile("[\x7f\u0080-\u009f\u061c\u200e\u200f\u202a-\u202e\u2066-\u2069]")

// EscapeUnsafe replaces DEL, the C1 control characters and the bidirectional text controls with JSON escapes. JSON encoders and SQL quoting
// leave them unescaped, but they can control a terminal or reorder the displayed text.
func EscapeUnsafe(text string) string {
	return unsafeRunes.ReplaceAllStringFunc(text, EscapeRune)
}

// EscapeRune returns the JSON escape of c, which is one character of the Basic Multilingual Plane.
func EscapeRune(c string) string { return fmt.Sprintf(`\u%04x`, []rune(c)[0]) }
