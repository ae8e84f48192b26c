package pgqueueui

import (
	"bytes"
	"fmt"
	"regexp"
	"unicode"
)

// formValueOrColor matches the value attribute of a form field, or an ANSI escape sequence such as a color code. User-supplied text cannot
// be mistaken for such an attribute, because the templates escape any quotes in that text.
var formValueOrColor = regexp.MustCompile(` value="[^"]*"|\x1b\[[0-9;]*[A-Za-z]`)

// neutralize makes the text of a rendered page safe to read: it removes terminal color codes, and replaces other control characters with
// visible escapes. The values of form fields stay unchanged, because the browser sends them back as names and keys.
func neutralize(page []byte) []byte {
	if !bytes.ContainsFunc(page, isControl) {
		return page
	}
	var safe []byte
	end := 0
	for _, at := range formValueOrColor.FindAllIndex(page, -1) {
		safe = append(safe, escapeControls(page[end:at[0]])...)
		if page[at[0]] == ' ' {
			safe = append(safe, page[at[0]:at[1]]...)
		}
		end = at[1]
	}
	return append(safe, escapeControls(page[end:])...)
}

// escapeControls replaces control characters with visible \uXXXX escapes. These are valid in JSON strings, so a JSON text keeps its
// meaning.
func escapeControls(text []byte) []byte {
	safe := make([]byte, 0, len(text))
	for _, c := range string(text) {
		if isControl(c) {
			safe = fmt.Appendf(safe, `\u%04x`, c)
		} else {
			safe = append(safe, string(c)...)
		}
	}
	return safe
}

// isControl reports whether c is a control character or a Unicode bidirectional control, which reorders the text around it. Tabs and line
// breaks do not count as control characters.
func isControl(c rune) bool {
	return unicode.IsControl(c) && c != '\t' && c != '\n' && c != '\r' || c > unicode.MaxLatin1 && unicode.Is(unicode.Bidi_Control, c)
}
