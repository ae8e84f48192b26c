package parse

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"unicode/utf16"
	"unicode/utf8"
)

const (
	byteOrderMark = "\ufeff"
	// invalidByte never occurs in valid UTF-8. The conversion from UTF-16 writes it in place of each invalid character, so that invalid
	// text stays invalid. Writing U+FFFD instead could turn two different invalid strings, such as two tasks' deduplication keys, into the
	// same valid one.
	invalidByte = 0xff
)

// Text reads all of in and returns it as UTF-8, without a leading byte order mark. Input that starts with a UTF-16 byte order mark is
// converted to UTF-8. Invalid characters are not repaired, so the result is then invalid UTF-8. It stops with an error after
// 256 MiB, the most that a task type can allow for its payloads.
func Text(in io.Reader) ([]byte, error) {
	decoded, err := decode(in)
	if err != nil {
		return nil, err
	}
	// The pieces are joined only once the size is known, so that a refusal needs no second copy.
	const pieceBytes, maxMiB = 1 << 20, 256
	var pieces [][]byte
	for size := 0; size <= maxMiB<<20; {
		piece := bytes.NewBuffer(make([]byte, 0, pieceBytes+bytes.MinRead))
		n, err := piece.ReadFrom(io.LimitReader(decoded, pieceBytes))
		if err != nil {
			return nil, err
		}
		if pieces, size = append(pieces, piece.Bytes()), size+int(n); n < pieceBytes && size <= maxMiB<<20 {
			return bytes.TrimPrefix(bytes.Join(pieces, nil), []byte(byteOrderMark)), nil
		}
	}
	return nil, fmt.Errorf("the input is larger than %d MiB; a payload may have 1 MiB unless its type allows more", maxMiB)
}

// decode returns a reader of the input as UTF-8, converting it if it starts with a UTF-16 byte order mark. The mark stays in the output.
func decode(in io.Reader) (io.Reader, error) {
	buffered := bufio.NewReader(in)
	mark, err := buffered.Peek(2)
	switch {
	case errors.Is(err, io.EOF):
		return bytes.NewReader(mark), nil
	case err != nil:
		return nil, err
	case string(mark) == "\xff\xfe":
		return &utf16Reader{in: buffered, order: binary.LittleEndian}, nil
	case string(mark) == "\xfe\xff":
		return &utf16Reader{in: buffered, order: binary.BigEndian}, nil
	}
	return buffered, nil
}

type utf16Reader struct {
	in    *bufio.Reader
	order binary.ByteOrder
	out   bytes.Buffer
}

// Read returns the input converted to UTF-8. It blocks only until it has one character to return, so that reading one line from a pipe does
// not wait for the next line. After that character, it continues only while at least 4 bytes, the size of the longest UTF-16 character, are
// already buffered.
func (r *utf16Reader) Read(p []byte) (int, error) {
	for r.out.Len() == 0 || r.in.Buffered() >= 4 {
		if err := r.convert(); err != nil {
			return 0, err
		}
	}
	return r.out.Read(p)
}

// convert reads one UTF-16 character from r.in and writes it to r.out as UTF-8, or as invalidByte if it is not valid.
func (r *utf16Reader) convert() error {
	units, err := r.in.Peek(2)
	if len(units) == 2 && utf16.IsSurrogate(rune(r.order.Uint16(units))) {
		units, err = r.in.Peek(4)
	}
	if len(units) == 0 || err != nil && !errors.Is(err, io.EOF) {
		return err
	}
	c, size := rune(-1), min(len(units), 2)
	switch len(units) {
	case 2:
		c = rune(r.order.Uint16(units))
	case 4:
		if pair := utf16.DecodeRune(rune(r.order.Uint16(units)), rune(r.order.Uint16(units[2:]))); pair != utf8.RuneError {
			c, size = pair, 4
		}
	}
	if utf8.ValidRune(c) {
		r.out.WriteRune(c)
	} else {
		r.out.WriteByte(invalidByte)
	}
	_, err = r.in.Discard(size)
	return err
}
