package main

import (
	"encoding/json"
	"fmt"
	"io"
	"os"
	"reflect"
	"strings"
	"sync"
	"time"

	"golang.org/x/term"

	"github.com/pgqueue/pgqueue/internal/jsonb"
	"github.com/pgqueue/pgqueue/internal/parse"
)

// output wraps stdout and records the first write error, so that the command fails if, for example, stdout is redirected to a full disk.
type output struct {
	mu  sync.Mutex
	w   io.Writer
	err error
}

func (o *output) Write(p []byte) (int, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	n, err := o.w.Write(p)
	if err != nil && o.err == nil {
		o.err = fmt.Errorf("write the output: %w", err)
	}
	return n, err
}

func (a *app) printf(format string, args ...any) { fmt.Fprintf(a.out, format, args...) }

// printJSON prints a value as one line of JSON, with all control characters escaped.
func (a *app) printJSON(v any) error {
	var line strings.Builder
	e := json.NewEncoder(&line)
	e.SetEscapeHTML(false)
	if e.Encode(v) != nil {
		copied := reflect.New(reflect.TypeOf(v))
		copied.Elem().Set(reflect.ValueOf(v))
		quoteDeepValues(copied)
		if err := e.Encode(copied.Interface()); err != nil {
			return err
		}
	}
	_, err := fmt.Fprint(a.out, jsonb.EscapeUnsafe(line.String()))
	return err
}

// isTerminal reports whether a stream is connected to a terminal.
func isTerminal(stream any) bool {
	if o, ok := stream.(*output); ok {
		stream = o.w
	}
	file, ok := stream.(*os.File)
	return ok && term.IsTerminal(int(file.Fd()))
}

// formatAge formats a duration in at most two units, such as "3d4h", "5m" or "250ms".
func formatAge(d time.Duration) string {
	d = max(d, 0)
	units := []struct {
		name string
		size time.Duration
	}{{"d", 24 * time.Hour}, {"h", time.Hour}, {"m", time.Minute}, {"s", time.Second}}
	for i, u := range units {
		if d < u.size {
			continue
		}
		text := fmt.Sprintf("%d%s", d/u.size, u.name)
		if i+1 < len(units) {
			if rest := d % u.size / units[i+1].size; rest > 0 {
				text += fmt.Sprintf("%d%s", rest, units[i+1].name)
			}
		}
		return text
	}
	return fmt.Sprintf("%dms", d/time.Millisecond)
}

// formatTime formats a time in the local zone, followed by its distance from now.
func formatTime(t time.Time) string {
	text := parse.FormatTime(t.Local())
	if d := time.Since(t); d >= 0 {
		return text + " (" + formatAge(d) + " ago)"
	} else if d < -time.Second {
		return text + " (in " + formatAge(-d) + ")"
	}
	return text
}

// plural formats a count with its noun, such as "1 task" or "2 tasks".
func plural(n int64, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return fmt.Sprintf("%d %ss", n, noun)
}

func value[T any](p *T) (v T) {
	if p != nil {
		v = *p
	}
	return v
}
