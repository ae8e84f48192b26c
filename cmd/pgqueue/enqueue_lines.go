package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/pgqueue/pgqueue/internal/ops/bulk"
	"github.com/pgqueue/pgqueue/internal/parse"
	"github.com/pgqueue/pgqueue/pgqueue"
)

// lineEnqueuer enqueues the lines of a file.
type lineEnqueuer struct {
	app      *app
	client   *pgqueue.Client
	defaults request
	replace  bool // see --replace-originals

	record                  parse.Record // the record being processed
	lines                   int64
	created, reused, failed int64
	progress                *progress
	losses                  losses
	// own has the time of the payload of each task that a line with on_duplicate REUSE and no origin has created.
	own map[pgqueue.TaskID]time.Time
	// repeats counts the lines that were made from each LATEST task.
	repeats      map[pgqueue.TaskID]int
	replacements []parsedLine
}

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
			app: a, client: c, defaults: o.given, replace: o.replace, progress: &progress{},
			own: map[pgqueue.TaskID]time.Time{}, repeats: map[pgqueue.TaskID]int{},
		}
		if !isTerminal(a.out) { // on a terminal, the output lines already show the progress
			b.progress = a.newProgress(size)
		}
		err := b.run(ctx, in, o.failFast)
		b.progress.end()
		if err == nil && b.replace {
			err = b.replaceOriginals(ctx)
		}
		b.losses.warn(a, b.noun())
		if err == nil {
			err = b.losses.warnOfOutdated(ctx, a, c)
		}
		switch {
		case errors.Is(err, context.Canceled):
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
	summary string
	err     error
}

func (s abortedFileError) Error() string { return fmt.Sprintf("line %d: %v", s.line, s.err) }
func (s abortedFileError) Unwrap() error { return s.err }

func (b *lineEnqueuer) noun() string {
	if b.record.Item > 0 {
		return "item"
	}
	return "line"
}

func (b *lineEnqueuer) summary() string { return plural(b.lines, b.noun()) + " tried: " + b.counts() }

func (b *lineEnqueuer) counts() string {
	return fmt.Sprintf("%d created, %d reused, %d failed", b.created, b.reused, b.failed)
}

func (b *lineEnqueuer) run(ctx context.Context, in io.Reader, failFast bool) error {
	counted := &countingReader{Reader: in}
	records := parse.Records
	if b.replace {
		records = measuredRecords
	}
	for record, err := range records(counted) {
		if errors.Is(err, parse.ErrFormat) {
			return fmt.Errorf("%w; nothing was enqueued", err)
		}
		if err != nil {
			return err
		}
		b.record = record
		if err := ctx.Err(); err != nil {
			return err
		}
		b.lines++
		rejected, err := b.enqueue(ctx, record.JSON)
		if err != nil {
			return err
		}
		if rejected && failFast {
			return nil
		}
		if record.Item > 0 || b.replace {
			// The file has been read in full, so the number of bytes read does not measure progress. A total of 0 means that the total is
			// unknown.
			b.progress.setTotal(0)
		}
		b.progress.show(b.counts(), counted.bytes)
	}
	return nil
}

type countingReader struct {
	io.Reader
	bytes int64
}

func (r *countingReader) Read(p []byte) (int, error) {
	n, err := r.Reader.Read(p)
	r.bytes += int64(n)
	return n, err
}

// enqueue enqueues the task that one input line describes, and prints the result. rejected is true if the task was not enqueued. err is set
// only if later lines would fail too, as in an outage.
func (b *lineEnqueuer) enqueue(ctx context.Context, line []byte) (rejected bool, err error) {
	parsed, err := parseLine(line)
	if err != nil {
		return true, b.reject(err)
	}
	r, err := parsed.withDefaults(b.defaults).build()
	if err != nil {
		return true, b.reject(err)
	}
	var from origin
	if parsed[originField] != nil {
		if err := json.Unmarshal(parsed[originField], &from); err != nil {
			return true, b.reject(fmt.Errorf("origin: it is not as pgqueue export writes it: %w", err))
		}
	}
	accepted := parsedLine{b.record.Line, cmp.Or(b.record.Item, b.record.Line), r, from}
	if b.replace {
		if from.ID == (pgqueue.TaskID{}) {
			return true, b.reject(errNoOrigin)
		}
		if err := r.Check(); err != nil {
			return true, b.reject(err)
		}
		b.replacements = append(b.replacements, accepted)
		return false, nil
	}
	var receipt pgqueue.Receipt
	if parsed[originField] != nil {
		receipt, err = b.sendExported(ctx, r, from)
	} else {
		receipt, err = b.send(ctx, r)
	}
	switch {
	case err == nil:
		return false, b.accept(accepted, receipt)
	case bulk.IsRejection(err):
		return true, b.reject(err)
	default:
		b.lines--
		return true, abortedFileError{b.record.Line, b.summary(), err}
	}
}

// accept counts a line that the database has accepted, and prints its receipt.
func (b *lineEnqueuer) accept(l parsedLine, receipt pgqueue.Receipt) error {
	if receipt.Created() {
		b.created++
	} else {
		b.reused++
	}
	b.losses.add(l.number, l.request, l.from, receipt)
	return b.app.printReceipt(l.line, receipt)
}

// sendExported enqueues a line that has an origin. As in one call of enqueue_many, a later line that was made from the same LATEST task
// counts as newer.
func (b *lineEnqueuer) sendExported(ctx context.Context, r pgqueue.Request, from origin) (pgqueue.Receipt, error) {
	if !from.RequestedAt.IsZero() {
		from.RequestedAt = from.RequestedAt.Add(time.Duration(b.repeats[from.ID]) * time.Microsecond)
		b.repeats[from.ID]++
	} else if !r.Unique && !from.Window && r.SequenceKey == "" && r.FairnessKey == "" && len(r.ResourceKeys) == 0 {
		// An ordinary enqueue costs a third as much, and for this line the origin matters only if that meets a window or has an outdated
		// active key.
		receipt, err := enqueue(ctx, b.client, r, nil)
		windowed := receipt.Disposition == pgqueue.Reused && receipt.DuplicateMatch != pgqueue.MatchActive
		if !windowed && !bulk.IsRejection(err) {
			return receipt, err
		}
	}
	text, err := json.Marshal(from)
	if err != nil {
		return pgqueue.Receipt{}, err
	}
	return enqueue(ctx, b.client, r, text)
}

// send enqueues a line that has no origin. Schema 38 exported the tasks of a LATEST type as such lines, with REUSE, which therefore
// protects only the payloads that the file did not write. Among its own lines the type's setting applies.
func (b *lineEnqueuer) send(ctx context.Context, r pgqueue.Request) (pgqueue.Receipt, error) {
	receipt, err := enqueue(ctx, b.client, r, nil)
	if err != nil || !r.Reuse || r.Latest {
		return receipt, err
	}
	written := receipt.CreatedAt
	if earlier, own := b.own[receipt.TaskID]; own {
		// This payload is only just newer than the earlier line's, so the database keeps any that a producer has sent since.
		r.Reuse, written = false, earlier.Add(time.Microsecond)
		receipt, err = enqueue(ctx, b.client, r, fmt.Appendf(nil, `{"requested_at": %q}`, written.UTC().Format(time.RFC3339Nano)))
	}
	if err == nil && receipt.Disposition != pgqueue.Reused {
		b.own[receipt.TaskID] = written
	}
	return receipt, err
}

// reject counts a rejected line and prints its error.
func (b *lineEnqueuer) reject(err error) error {
	b.failed++
	p := explain(err)
	if b.record.Item > 0 { // Several items of a JSON array can share a line, so add the item's number.
		p.Message = fmt.Sprintf("item %d: %s", b.record.Item, p.Message)
	}
	out := enqueueOut{Line: b.record.Line, Error: &p}
	var queue *pgqueue.Error
	if errors.As(err, &queue) && (errors.Is(err, pgqueue.ErrConflict) || errors.Is(err, pgqueue.ErrCompositionConflict)) {
		out.ConflictID, out.HolderID = queue.TaskID, queue.HolderID
	}
	if b.app.json {
		return b.app.printJSON(out)
	}
	if out.ConflictID != nil {
		b.app.printf("CONFLICT %s line %d: %s\n", out.ConflictID, b.record.Line, p.Message)
		return nil
	}
	b.app.printf("ERROR line %d: %s\n", b.record.Line, p.Message)
	return nil
}
