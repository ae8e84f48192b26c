package main

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/pgqueue/pgqueue/internal/parse"
	"github.com/pgqueue/pgqueue/pgqueue"
)

// lineEnqueuer enqueues the lines of a file.
type lineEnqueuer struct {
	app      *app
	client   *pgqueue.Client
	defaults request
	replace  bool // see --replace-originals
	failFast bool

	items                   bool // the file is a JSON array or indented objects, whose records are numbered as items
	input                   *readAhead
	created, reused, failed int64
	progress                *progress
	losses                  losses
	// own has the time of the payload of each task that a line with on_duplicate REUSE and no origin has created.
	own map[pgqueue.TaskID]time.Time
	// repeats counts the lines that were made from each LATEST task.
	repeats map[pgqueue.TaskID]int

	// held has the lines that have been read but not answered, and heldBytes is the size of their text.
	held      []parsedLine
	heldBytes int
	// batchLimit is the most lines that the next call may take. It shrinks while lines are being rejected, which wastes their batches.
	batchLimit int
}

// parsedLine is a line of a file.
type parsedLine struct {
	line, number int // number is that of the item in a JSON array
	request      pgqueue.Request
	from         origin
	origin       json.RawMessage // from as JSON, or nil if the line has no origin
	err          error           // why the line is invalid
	alone        bool            // the line cannot be part of a batch
}

// errFailedFast ends an import at a rejected line.
var errFailedFast = errors.New("a line has failed")

func (a *app) enqueueLines(ctx context.Context, o enqueueOptions) (err error) {
	in, size := a.in, int64(0)
	if o.file != "-" {
		opened, openErr := os.Open(o.file)
		if openErr != nil {
			return openErr
		}
		defer func() { err = errors.Join(err, opened.Close()) }()
		in = opened
		if info, err := opened.Stat(); err == nil && info.Mode().IsRegular() {
			size = info.Size()
		}
	}
	return a.withClient(ctx, func(c *pgqueue.Client) error {
		b := &lineEnqueuer{
			app: a, client: c, defaults: o.given, replace: o.replace, failFast: o.failFast, batchLimit: maxBatchLines, progress: &progress{},
			own: map[pgqueue.TaskID]time.Time{}, repeats: map[pgqueue.TaskID]int{},
		}
		if !isTerminal(a.out) { // on a terminal, the output lines already show the progress
			b.progress = a.newProgress(size)
		}
		err := b.run(ctx, in)
		b.progress.end()
		if errors.Is(err, errFailedFast) {
			err = nil
		}
		if err == nil && b.replace {
			err = b.replaceOriginals(ctx)
		}
		b.losses.warn(a, b.noun())
		if err == nil {
			err = b.losses.warnOfOutdated(ctx, a, c)
		}
		switch {
		case errors.Is(err, context.Canceled) && !errors.As(err, new(abortedFileError)):
			return fmt.Errorf("interrupted; %s", b.summary())
		case err != nil:
			return err
		case b.failed > 0:
			return errors.New(b.summary())
		}
		return nil
	})
}

// abortedFileError is an error that stopped the enqueueing of a file at the given line. Its summary field describes how many of the earlier
// lines were enqueued or rejected.
type abortedFileError struct {
	line    int
	doubt   string // a clause that names the lines that may have been enqueued, or empty
	summary string
	err     error
}

func (s abortedFileError) Error() string { return fmt.Sprintf("line %d: %v", s.line, s.err) }
func (s abortedFileError) Unwrap() error { return s.err }

func (b *lineEnqueuer) noun() string {
	if b.items {
		return "item"
	}
	return "line"
}

func (b *lineEnqueuer) summary() string {
	return plural(b.created+b.reused+b.failed, b.noun()) + " tried: " + b.counts()
}

func (b *lineEnqueuer) counts() string {
	return fmt.Sprintf("%d created, %d reused, %d failed", b.created, b.reused, b.failed)
}

func (b *lineEnqueuer) run(ctx context.Context, in io.Reader) error {
	b.input = startReadAhead(ctx, in, func() error { return b.flush(ctx) })
	defer b.input.stop()
	records := parse.Records
	if b.replace {
		records = measuredRecords
	}
	for record, err := range records(b.input) {
		switch stopped := cmp.Or(b.input.stopped, ctx.Err()); {
		case stopped != nil: // the record may be incomplete
			return stopped
		case errors.Is(err, parse.ErrFormat):
			return fmt.Errorf("%w; nothing was enqueued", err)
		case err != nil:
			return cmp.Or(b.flush(ctx), err)
		}
		if err := b.hold(ctx, record); err != nil {
			return err
		}
	}
	return b.flush(ctx)
}

// hold adds a record to the held lines, and sends them if they fill a batch.
func (b *lineEnqueuer) hold(ctx context.Context, record parse.Record) error {
	if b.items = record.Item > 0; b.items || b.replace {
		b.progress.setTotal(0) // The file has been read in full, so the number of bytes read does not measure progress.
	}
	l := parsedLine{line: record.Line, number: cmp.Or(record.Item, record.Line)}
	l.err = b.read(&l, record.JSON)
	if b.replace && l.err != nil {
		return b.answer(l, pgqueue.Receipt{})
	}
	b.held, b.heldBytes = append(b.held, l), b.heldBytes+len(record.JSON)
	if len(b.held) >= maxBatchLines || b.heldBytes >= maxBatchBytes || l.err != nil && b.failFast {
		return b.flush(ctx)
	}
	return nil
}

// read fills in l from the text of its line.
func (b *lineEnqueuer) read(l *parsedLine, text []byte) error {
	fields, err := parseLine(text)
	if err != nil {
		return err
	}
	if l.request, err = fields.withDefaults(b.defaults).build(); err != nil {
		return err
	}
	if fields[originField] == nil {
		l.alone = l.request.Reuse && !l.request.Latest // see replaceOwn
	} else if l.origin, err = b.readOrigin(l, fields[originField]); err != nil {
		return fmt.Errorf("origin: it is not as pgqueue export writes it: %w", err)
	}
	switch {
	case !b.replace:
		return nil
	case l.from.ID == (pgqueue.TaskID{}):
		return errNoOrigin
	}
	return l.request.Check()
}

// readOrigin sets l.from, and returns the origin to send. As in one call of enqueue_many, a later line that was made from the same LATEST
// task counts as newer.
func (b *lineEnqueuer) readOrigin(l *parsedLine, text json.RawMessage) (json.RawMessage, error) {
	if err := json.Unmarshal(text, &l.from); err != nil {
		return nil, err
	}
	l.alone = l.from.ID == pgqueue.TaskID{} // a batch would take all such lines for repeats of one task
	if !l.from.RequestedAt.IsZero() && !b.replace {
		l.from.RequestedAt = l.from.RequestedAt.Add(time.Duration(b.repeats[l.from.ID]) * time.Microsecond)
		b.repeats[l.from.ID]++
	}
	return json.Marshal(l.from)
}

// answerAll answers the lines, in few writes. receipts has an element for each valid line.
func (b *lineEnqueuer) answerAll(lines []parsedLine, receipts []pgqueue.Receipt) (err error) {
	direct, buffer := b.app.out, bufio.NewWriter(b.app.out)
	b.app.out = &output{w: buffer}
	defer func() { b.app.out, err = direct, cmp.Or(err, buffer.Flush()) }()
	for _, l := range lines {
		var receipt pgqueue.Receipt
		if l.err == nil {
			receipt, receipts = receipts[0], receipts[1:]
		}
		if err := b.answer(l, receipt); err != nil {
			return err
		}
	}
	return nil
}

// answer counts a line, and prints its error or else its receipt.
func (b *lineEnqueuer) answer(l parsedLine, receipt pgqueue.Receipt) error {
	switch {
	case l.err != nil:
		if err := b.reject(l); err != nil || !b.failFast {
			return err
		}
		return errFailedFast
	case receipt.Created():
		b.created++
	default:
		b.reused++
	}
	b.losses.add(l.number, l.request, l.from, receipt)
	return b.app.printReceipt(l.line, receipt)
}

// reject counts a rejected line and prints its error.
func (b *lineEnqueuer) reject(l parsedLine) error {
	b.failed++
	err := l.err
	p := explain(err)
	if b.items { // Several items of a JSON array can share a line, so add the item's number.
		p.Message = fmt.Sprintf("item %d: %s", l.number, p.Message)
	}
	out := enqueueOut{Line: l.line, Error: &p}
	var queue *pgqueue.Error
	if errors.As(err, &queue) && (errors.Is(err, pgqueue.ErrConflict) || errors.Is(err, pgqueue.ErrCompositionConflict)) {
		out.ConflictID, out.HolderID = queue.TaskID, queue.HolderID
	}
	if b.app.json {
		return b.app.printJSON(out)
	}
	if out.ConflictID != nil {
		b.app.printf("CONFLICT %s line %d: %s\n", out.ConflictID, l.line, p.Message)
		return nil
	}
	b.app.printf("ERROR line %d: %s\n", l.line, p.Message)
	return nil
}
