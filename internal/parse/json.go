package parse

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"unicode/utf8"
)

// CheckJSON returns nil if text is valid JSON in UTF-8. Otherwise its error has the cause and the position that [JSONError] finds.
func CheckJSON(text []byte) error {
	switch offset, cause := JSONError(text); {
	case cause == "":
		return nil
	case offset == len(text):
		return errors.New(cause)
	default:
		return fmt.Errorf("%s, at byte %d", cause, offset+1)
	}
}

// JSONError returns the offset and cause of the first error in text. The cause is empty for valid JSON in UTF-8.
func JSONError(text []byte) (offset int, cause string) {
	if json.Valid(text) && utf8.Valid(text) {
		return 0, ""
	}
	// json.Unmarshal reports the same offset for truncated input as for an invalid last byte. Appending a NUL tells them apart: if text is
	// truncated, the error is at the NUL, beyond the end of text.
	offset = len(text)
	padded := append(bytes.Clone(text), 0)
	syntax, ok := errors.AsType[*json.SyntaxError](json.Unmarshal(padded, new(json.RawMessage)))
	if ok { // the error's offset is after the invalid character
		_, size := utf8.DecodeLastRune(padded[:syntax.Offset])
		offset = int(syntax.Offset) - size
	}
	// encoding/json accepts invalid UTF-8 inside a string, so the first error may come before the one that it reports.
	for i := 0; i <= offset && i < len(text); {
		c, size := utf8.DecodeRune(text[i:])
		if c == utf8.RuneError && size == 1 {
			return i, fmt.Sprintf(`the byte \x%x is not valid UTF-8`, text[i])
		}
		i += size
	}
	if offset >= len(text) {
		return len(text), "it ends too early"
	}
	before := bytes.TrimRight(text[:offset], " \t\r\n")
	c, _ := utf8.DecodeRune(text[offset:])
	switch {
	case (c == ']' || c == '}') && bytes.HasSuffix(before, []byte(",")):
		return len(before) - 1, fmt.Sprintf("trailing comma before %c", c)
	case c == ',' && (len(before) == 0 || json.Valid(before)):
		return offset, "trailing comma outside an array"
	case bytes.HasPrefix(text[offset:], []byte("NaN")) || bytes.HasPrefix(text[offset:], []byte("Infinity")):
		return offset, "JSON has no NaN or Infinity"
	case c == '#' || bytes.HasPrefix(text[offset:], []byte("//")):
		return offset, "JSON has no comments"
	}
	// The code point tells characters apart that look alike.
	return offset, strings.Replace(syntax.Error(), strconv.QuoteRune(c), fmt.Sprintf("%q (%U)", c, c), 1)
}
