package demo

import (
	"bufio"
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"io"
)

// maxLine is the length, in bytes, of the longest input line that the demo can read.
const maxLine = 16 << 20

type lineReader struct {
	scanner *bufio.Scanner
	number  int
}

func newLineReader(r io.Reader) *lineReader {
	scanner := bufio.NewScanner(r)
	scanner.Buffer(make([]byte, 0, 64<<10), maxLine)
	return &lineReader{scanner: scanner}
}

// next returns a copy of the next line, or io.EOF.
func (l *lineReader) next() ([]byte, error) {
	if l.scanner.Scan() {
		l.number++
		return bytes.Clone(l.scanner.Bytes()), nil
	}
	if err := l.scanner.Err(); err != nil {
		return nil, fmt.Errorf("line %d: %w", l.number+1, err)
	}
	return nil, io.EOF
}

func digest(text []byte) string {
	sum := sha256.Sum256(text)
	return "sha256:" + hex.EncodeToString(sum[:])
}

// hashRandom returns a pseudo-random number that depends only on its arguments, so that the same input file always leads to the same
// enqueues. Different values of purpose give independent numbers for the same text.
func hashRandom(purpose string, text []byte) uint64 {
	h := sha256.New()
	h.Write([]byte(purpose))
	h.Write([]byte{0})
	h.Write(text)
	return binary.BigEndian.Uint64(h.Sum(nil))
}
