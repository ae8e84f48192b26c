package main

import (
	"encoding/json"
	"regexp"
	"strings"

	"github.com/pgqueue/pgqueue/internal/envelope"
	"github.com/pgqueue/pgqueue/internal/jsonb"
)

var (
	escapes  = regexp.MustCompile(`\x1b(?:\[[0-?]*[ -/]*[@-~]|\][^\x07\x1b]*(?:\x07|\x1b\\)?|[@-Z\\-_])`)
	controls = regexp.MustCompile(`[\x00-\x08\x0b-\x1f\x7f]`)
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
	return jsonb.Indent(text)
}

func indent(text string, columns int) string {
	return strings.ReplaceAll(text, "\n", "\n"+strings.Repeat(" ", columns))
}
