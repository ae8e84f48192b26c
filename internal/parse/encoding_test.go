package parse

import (
	"io"
	"strings"
	"testing"
)

type endless struct{}

func (endless) Read(p []byte) (int, error) { return len(p), nil }

func TestTextIsBounded(t *testing.T) {
	for _, size := range []int{0, 1 << 20, 2<<20 + 1} {
		if text, err := Text(io.LimitReader(endless{}, int64(size))); err != nil || len(text) != size {
			t.Errorf("read %d of %d bytes, %v", len(text), size, err)
		}
	}
	if _, err := Text(endless{}); err == nil || !strings.Contains(err.Error(), "64 MiB") {
		t.Errorf("an endless input gives %v", err)
	}
}
