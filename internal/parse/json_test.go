package parse

import (
	"fmt"
	"testing"
)

func TestCheckJSON(t *testing.T) {
	for text, want := range map[string]string{
		"\"“\u00a0\ufeff\ufffd\"": "<nil>",
		"":                        "it ends too early",
		`["é",😀]`:                 "invalid character '😀' (U+1F600) looking for beginning of value, at byte 7",
		"\ufeff{}":                `invalid character '\ufeff' (U+FEFF) looking for beginning of value, at byte 1`,
		"1\ufffd":                 "invalid character '\ufffd' (U+FFFD) after top-level value, at byte 2",
		"{'a':1}":                 `invalid character '\'' (U+0027) looking for beginning of object key string, at byte 2`,
		"tré":                     "invalid character 'é' (U+00E9) in literal true (expecting 'u'), at byte 3",
		"\"a\tb\"":                `invalid character '\t' (U+0009) in string, at byte 3`,
		"[\"\xe9\",x]":            `the byte \xe9 is not valid UTF-8, at byte 3`,
		"[x,\"\xe9\"]":            "invalid character 'x' (U+0078) looking for beginning of value, at byte 2",
	} {
		if got := fmt.Sprint(CheckJSON([]byte(text))); got != want {
			t.Errorf("%q gives %s, want %s", text, got, want)
		}
	}
}
