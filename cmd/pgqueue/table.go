package main

import (
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/google/uuid"
	"github.com/mattn/go-runewidth"
	"golang.org/x/term"
)

const (
	gap = "  "
	// narrowest is how far a column may be cut.
	narrowest = 10
)

// table writes numbers under a head, with their names in the first column.
func table(w io.Writer, head []string, rows [][]string) {
	writeColumns(w, head, rows, 0, 1)
}

// listing writes texts under a head, the longest in the last column.
func listing(w io.Writer, head []string, rows [][]string) {
	writeColumns(w, head, rows, len(head)-1, len(head))
}

// writeColumns writes all there is for a program. On a terminal a cell of the long column that does not fit gets lines of its own.
// The first left columns are left-aligned, and the others right-aligned.
func writeColumns(w io.Writer, head []string, rows [][]string, long, left int) {
	terminal := terminalWidth(w)
	rows = append([][]string{head}, rows...)
	widths := make([]int, len(head))
	for _, row := range rows {
		for i, cell := range row {
			if terminal > 0 && uuid.Validate(cell) == nil {
				cell = shortID(cell)
			}
			row[i] = oneLine(cell)
			widths[i] = max(widths[i], runewidth.StringWidth(row[i]))
		}
	}
	if terminal > 0 {
		fit(rows, widths, long, terminal)
	}
	for _, row := range rows {
		var line []string
		alone := ""
		for i, cell := range row {
			if i == long && runewidth.StringWidth(cell) > widths[i] {
				alone, cell = cell, ""
			}
			switch {
			case widths[i] == 0:
			case i < left:
				line = append(line, runewidth.FillRight(shorten(cell, widths[i]), widths[i]))
			default:
				line = append(line, runewidth.FillLeft(shorten(cell, widths[i]), widths[i]))
			}
		}
		text := strings.TrimRight(strings.Join(line, gap), " ")
		switch {
		case alone == "":
		case long == 0:
			text = lines(alone, terminal, 0) + "\n" + text
		default:
			text += "\n" + gap + gap + lines(alone, terminal, 2*len(gap))
		}
		fmt.Fprintln(w, text)
	}
}

// fit leaves out columns that say nothing, cuts the widest until a line fits, and gives the long column the rest.
func fit(rows [][]string, widths []int, long, terminal int) {
	for i := range widths {
		if i == long || !slices.ContainsFunc(rows[1:], func(row []string) bool { return !slices.Contains([]string{"", "-", "0"}, row[i]) }) {
			widths[i] = 0
		}
	}
	rest := terminal
	for _, width := range widths {
		if width > 0 {
			rest -= width + len(gap)
		}
	}
	for ; rest < -len(gap) && slices.Max(widths) > narrowest; rest++ {
		widths[slices.Index(widths, slices.Max(widths))]--
	}
	for _, row := range rows {
		if width := runewidth.StringWidth(row[long]); width <= rest {
			widths[long] = max(widths[long], width)
		}
	}
}

// lines breaks all of a text into lines that begin in a column, between words where it can.
func lines(text string, width, column int) string {
	return indent(runewidth.Wrap(wrap(text, width-column, 0), width-column), column)
}

// shorten cuts a text in the middle: names differ at their ends.
func shorten(text string, width int) string {
	if runewidth.StringWidth(text) <= width {
		return text
	}
	return runewidth.Truncate(text, width-width/2, "") + runewidth.TruncatePrefix(text, width/2, "…")
}

// shortID is the end of an id, which differs even between tasks that were created together. All commands take it.
func shortID(id string) string { return id[len(id)-8:] }

// terminalWidth is 0 for what is no terminal.
func terminalWidth(w io.Writer) int {
	if o, ok := w.(*output); ok {
		w = o.w
	}
	if file, ok := w.(*os.File); ok {
		if width, _, err := term.GetSize(int(file.Fd())); err == nil {
			return width
		}
	}
	return 0
}
