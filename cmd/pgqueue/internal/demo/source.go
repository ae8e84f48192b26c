package demo

import (
	"bytes"
	_ "embed"
	"errors"
	"fmt"
	"os"
	"strings"
	"unicode"
	"unicode/utf8"
)

// event is one line of the input. It becomes a task unless it is deduplicated.
type event struct {
	payload   []byte
	activeKey string
	windowKey string
}

// input is what the demo feeds into the queue.
type input struct {
	name   string // the file's name, for display
	task   string // the task type
	keys   string // description of the keys, for display
	events []event
	// skipped counts the records that are not JSON objects, and firstSkipped says what is wrong with the first of them.
	skipped      int
	firstSkipped error
}

//go:embed webhooks.ndjson
var webhooks []byte

// readInput reads o.File or, if that is not set, the sample webhook deliveries embedded from webhooks.ndjson.
func readInput(o Options) (input, error) {
	if o.File != "" {
		return readFile(o.File, keyFields{active: o.ActiveKeyField, window: o.WindowKeyField}, o.Limit)
	}
	in, err := readEvents(bytes.NewReader(webhooks), keyFields{}, o.Limit)
	if err != nil {
		return input{}, fmt.Errorf("read the bundled webhook deliveries: %w", err)
	}
	in.name, in.task = "webhook deliveries that come with pgqueue", "webhook"
	return in, nil
}

func readFile(path string, fields keyFields, limit int) (input, error) {
	file, err := os.Open(path)
	if err != nil {
		return input{}, err
	}
	in, err := readEvents(file, fields, limit)
	if err := errors.Join(err, file.Close()); err != nil {
		return input{}, fmt.Errorf("%s: %w", path, err)
	}
	in.name = path
	return in, nil
}

const maxKey = 512

// fitKey returns text if pgqueue accepts it as an active key or window key, and otherwise a hash of text.
func fitKey(text string) string {
	if text == "" || len(text) > maxKey || !utf8.ValidString(text) || strings.ContainsFunc(text, unicode.IsControl) {
		return digest([]byte(text))
	}
	return text
}
