package main

import (
	"bytes"
	"io"
	"strings"
	"sync"
)

const (
	maxTail = 8 << 10
	// maxCapture exceeds the 1 MiB of a result, because output that is indented or in UTF-16 is smaller once it is stored.
	maxCapture = 8 << 20
)

// capture buffers a command's stdout. Beyond maxCapture bytes, it sets its over field and discards the output.
type capture struct {
	mu   sync.Mutex
	buf  bytes.Buffer
	over bool
}

func (c *capture) Write(p []byte) (int, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	room := maxCapture - c.buf.Len()
	c.over = c.over || len(p) > room
	c.buf.Write(p[:min(len(p), room)])
	return len(p), nil
}

func (c *capture) bytes() []byte {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.buf.Bytes()
}

// tail is a writer that forwards all output to next and keeps the last maxTail bytes.
type tail struct {
	next io.Writer
	mu   sync.Mutex
	kept []byte
	cut  bool
}

func (t *tail) Write(p []byte) (int, error) {
	t.mu.Lock()
	t.kept = append(t.kept, p...)
	if extra := len(t.kept) - maxTail; extra > 0 {
		t.kept = append([]byte(nil), t.kept[extra:]...)
		t.cut = true
	}
	t.mu.Unlock()
	return t.next.Write(p)
}

// text returns the last part of the output (up to maxTail bytes) without color codes and control characters, so that it can be stored as an
// error message.
func (t *tail) text() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	kept := t.kept
	for t.cut && len(kept) > 0 && kept[0]&0xc0 == 0x80 { // skip the UTF-8 continuation bytes of a truncated character
		kept = kept[1:]
	}
	s := strings.ToValidUTF8(string(kept), "\ufffd")
	s = escapes.ReplaceAllString(s, "")
	s = strings.ReplaceAll(s, "\r\n", "\n")
	s = strings.TrimSpace(controls.ReplaceAllString(s, ""))
	if t.cut {
		s = "…" + s
	}
	return s
}
