package main

import (
	"encoding/json"
	"strings"

	"github.com/mattn/go-runewidth"

	"github.com/pgqueue/pgqueue/internal/jsonb"
	"github.com/pgqueue/pgqueue/internal/ops/bulk"
)

// printPayloadChange shows one payload before and after an edit, and what the tasks lose. change may be nil.
func (a *app) printPayloadChange(change *bulk.PayloadChange) {
	if change == nil {
		return
	}
	if change.Before != nil {
		part := "Payload"
		if change.Abridged {
			part = "Changed part of the payload"
		}
		a.printf("\n%s of %s:\n", part, change.Example)
		a.printExample("before", change.Before)
		a.printExample("after", change.After)
	}
	if change.Encoded > 0 {
		a.printf("\nNot shown: %s.\n", plural(int64(change.Encoded), "encoded payload"))
	}
	if change.Losing > 0 {
		a.printf("\n%s\n", indent(a.fold(a.wrapAt(describeLoss(change), 2), 2), 2))
	}
}

// warnOfLoss stands in for printPayloadChange where there is no preview.
func (a *app) warnOfLoss(change *bulk.PayloadChange) {
	if change != nil && change.Losing > 0 {
		a.note("warning: " + describeLoss(change))
	}
}

func describeLoss(change *bulk.PayloadChange) string {
	return plural(int64(change.Losing), "payload") + " will lose members: " + change.Lost()
}

func (a *app) printExample(label string, payload json.RawMessage) {
	const column, maxWidth = 10, 1500
	if len(payload) > a.readingWidth()-column && len(payload) < maxWidth {
		payload = []byte(jsonb.Indent(payload))
	}
	a.printf("  %-6s  %s\n", label, indent(a.fold(shorten(printable(string(payload)), maxWidth), column), column))
}

// fold breaks the lines of a text that starts at a column where they reach the terminal's edge, even within a word.
func (a *app) fold(text string, column int) string {
	if !isTerminal(a.out) {
		return text
	}
	return strings.TrimSpace(runewidth.Wrap(text, a.readingWidth()-column))
}
