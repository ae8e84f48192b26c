package demo

import (
	"bytes"
	_ "embed"
	"errors"
	"fmt"
	"io"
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
	// skipped counts the lines that could not be parsed as events.
	skipped int
	// redeliver is the percentage of events to enqueue twice. The default is 0 for NDJSON input, which can contain its own duplicates.
	redeliver int
	// notes tell the user why the demo skipped other inputs before it chose this one.
	notes []string
}

//go:embed webhooks.ndjson
var webhooks []byte

// minLogEvents is the minimum number of events that makes a package log useful for the demo.
const minLogEvents = 200

// packageLogs are the logs that the demo tries, in order.
var packageLogs = []packageLog{
	{"/var/log/dpkg.log", parseDpkg},
	{"/var/log/pacman.log", parsePacman},
	{"/var/log/dnf.rpm.log", parseDnf},
}

// choose returns the demo's input. It reads o.File if that is set. Otherwise it uses the first package manager log that is readable and has
// at least minLogEvents events, or at least o.Limit if a lower limit is set. If there is no such log, it uses the sample webhook deliveries
// embedded from webhooks.ndjson.
func choose(o Options, logs []packageLog) (input, error) {
	fields := keyFields{active: o.ActiveKeyField, window: o.WindowKeyField}
	if o.File != "" {
		return readFile(o.File, fields, o.Limit)
	}
	var notes []string
	for _, log := range logs {
		in, err := log.read(o.Limit)
		switch {
		case errors.Is(err, os.ErrNotExist):
			continue
		case err != nil:
			notes = append(notes, err.Error())
			continue
		case len(in.events) < minLogEvents && (o.Limit == 0 || len(in.events) < o.Limit):
			notes = append(notes, fmt.Sprintf("%s has only %d package events", log.path, len(in.events)))
			continue
		}
		in.notes = notes
		return in, nil
	}
	if len(notes) == 0 {
		notes = append(notes, "this machine has no package log")
	}
	in, err := readNDJSON(bytes.NewReader(webhooks), keyFields{}, o.Limit)
	if err != nil {
		return input{}, fmt.Errorf("read the bundled webhook deliveries: %w", err)
	}
	in.name, in.task, in.notes = "webhook deliveries that come with pgqueue", "webhook", notes
	return in, nil
}

func readFile(path string, fields keyFields, limit int) (input, error) {
	file, err := os.Open(path)
	if err != nil {
		return input{}, err
	}
	in, err := readNDJSON(file, fields, limit)
	if err := errors.Join(err, file.Close()); err != nil {
		return input{}, fmt.Errorf("%s: %w", path, err)
	}
	if len(in.events) == 0 {
		return input{}, fmt.Errorf("%s: no line is a JSON object", path)
	}
	in.name = path
	return in, nil
}

// lines calls f for each line, without its line ending, until f returns false.
func lines(r io.Reader, f func(line []byte) bool) error {
	reader := newLineReader(r)
	for {
		line, err := reader.next()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		if !f(line) {
			return nil
		}
	}
}

const maxKey = 512

// fitKey returns text if pgqueue accepts it as an active key or window key, and otherwise a hash of text.
func fitKey(text string) string {
	if text == "" || len(text) > maxKey || !utf8.ValidString(text) || strings.ContainsFunc(text, unicode.IsControl) {
		return digest([]byte(text))
	}
	return text
}
