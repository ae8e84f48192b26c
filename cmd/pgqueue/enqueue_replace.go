package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/pgqueue/pgqueue/internal/jsonb"
	"github.com/pgqueue/pgqueue/internal/parse"
	"github.com/pgqueue/pgqueue/pgqueue"
)

// origin is the field originField of an exported line.
type origin struct {
	ID          pgqueue.TaskID `json:"id,omitzero"`
	Latest      bool           `json:"latest,omitzero"`
	RequestedAt time.Time      `json:"requested_at,omitzero"`
	OnDuplicate string         `json:"on_duplicate,omitzero"`
	DiscardedAt time.Time      `json:"discarded_at,omitzero"`
	// Window means that the type takes a window key from the payload. Only the origin finds the window of an earlier import.
	Window bool `json:"window,omitzero"`
}

var errNoOrigin = errors.New("the line has no origin: export its task with --with-origin")

// One call of replace_originals takes all lines as one jsonb value. These are the limits of that call and of that type.
const (
	maxReplacements     = 250_000
	maxReplacementBytes = 256 << 20
)

// measuredRecords is parse.Records for --replace-originals. It reads the whole file first, so that one that is too large is refused before
// the time and memory are spent on parsing it.
func measuredRecords(in io.Reader) iter.Seq2[parse.Record, error] {
	return func(yield func(parse.Record, error) bool) {
		var records []parse.Record
		size := 0
		for record, err := range parse.Records(in) {
			if size += storedSize(record.JSON); err == nil && (size > maxReplacementBytes || len(records) == maxReplacements) {
				err = fmt.Errorf("line %d: --replace-originals takes at most %d tasks and %d MiB as jsonb, which can be several times "+
					"the size of the text, so split the file; nothing was changed", record.Line, maxReplacements, maxReplacementBytes>>20)
			}
			if err != nil {
				yield(record, err)
				return
			}
			records = append(records, record)
		}
		for i, record := range records {
			records[i] = parse.Record{} // frees the text once it is parsed
			if !yield(record, nil) {
				return
			}
		}
	}
}

// storedSize estimates the size of a line as jsonb from below, so that no file is refused that the database would accept. It leaves out the
// names of a line's fields, because those that are not set are not sent. An invalid line counts too, because it is also held in memory.
func storedSize(line []byte) int {
	if size, ok := jsonb.StoredValues(line); ok {
		return size
	}
	return len(line)
}

// itemsInError matches the parts of an error of replace_originals that name items or an original.
var itemsInError = regexp.MustCompile(`^item (\d+): |would not run either: ([\d, ]+)|^(?:invalid state: cannot replace|unknown task: there is no) task (\S{36})`)

// withLines returns an error of replace_originals with the file's line numbers in place of positions in the call.
func (b *lineEnqueuer) withLines(err error) error {
	var rejected *pgqueue.Error
	if !errors.As(err, &rejected) || b.items && strings.HasPrefix(rejected.Message, "item ") {
		return err // the items of a JSON array are numbered as in the call
	}
	lineOf := func(ordinal string) string {
		if n, err := strconv.Atoi(ordinal); err == nil && n >= 1 && n <= len(b.held) {
			return strconv.Itoa(b.held[n-1].line)
		}
		return ordinal
	}
	renumbered := *rejected
	renumbered.Message = itemsInError.ReplaceAllStringFunc(rejected.Message, func(text string) string {
		match := itemsInError.FindStringSubmatch(text)
		if match[1] != "" {
			return "line " + lineOf(match[1]) + ": "
		}
		if i := slices.IndexFunc(b.held, func(l parsedLine) bool { return l.from.ID.String() == match[3] }); i >= 0 {
			return fmt.Sprintf("%s %d: %s", b.noun(), b.held[i].number, text)
		}
		if match[2] == "" {
			return text
		}
		lines := strings.Split(match[2], ", ")
		for i := range lines {
			lines[i] = lineOf(lines[i])
		}
		return "would not run either: " + strings.Join(lines, ", ")
	})
	return &renumbered
}

// replaceOriginals discards the tasks of all lines and enqueues the lines, or does neither.
func (b *lineEnqueuer) replaceOriginals(ctx context.Context) error {
	if b.failed > 0 {
		return fmt.Errorf("%s failed; nothing was changed", plural(b.failed, b.noun()))
	}
	requests, origins := requestsOf(b.held)
	// The call does not wait for a producer's open transaction, so the pauses do.
	receipts, err := retryRaces(ctx, 500*time.Millisecond, func() ([]pgqueue.Receipt, error) {
		return b.client.ReplaceOriginals(ctx, requests, origins)
	})
	if err != nil {
		return b.withLines(err)
	}
	return b.answerAll(b.held, receipts)
}
