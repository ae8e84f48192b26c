package main

import (
	"bytes"
	"encoding/json"
	"strings"

	"github.com/pgqueue/pgqueue/internal/envelope"
	"github.com/pgqueue/pgqueue/internal/jsonb"
)

// escapeControls is like jsonb.EscapeUnsafe, and also escapes the other control characters, except newlines and tabs.
func escapeControls(text string) string {
	return jsonb.EscapeUnsafe(controls.ReplaceAllStringFunc(text, jsonb.EscapeRune))
}

// printable removes or escapes the control sequences in untrusted text, so that it is safe to print to a terminal.
func printable(text string) string {
	return jsonb.EscapeUnsafe(controls.ReplaceAllString(escapes.ReplaceAllString(text, ""), ""))
}

// oneLine is like printable, and also collapses whitespace for a table cell.
func oneLine(text string) string {
	return printable(strings.Join(strings.Fields(text), " "))
}

// pretty returns JSON unchanged if it fits on an 80-column line after a printField label, and otherwise indented over several lines.
// For a value that a codec has encoded, it returns a placeholder.
func pretty(text json.RawMessage) string {
	const short = 66
	if placeholder := envelope.Placeholder(text); placeholder != "" {
		return placeholder
	}
	if len(text) <= short {
		return string(text)
	}
	var b bytes.Buffer
	if err := json.Indent(&b, text, "", "  "); err != nil {
		return string(text)
	}
	return b.String()
}

func indent(text string, columns int) string {
	return strings.ReplaceAll(text, "\n", "\n"+strings.Repeat(" ", columns))
}
