package pgqueue

import (
	"errors"
	"testing"
)

func TestCheckAllKeepsPositions(t *testing.T) {
	for _, size := range []int{1, 250, 251, 1003} {
		requests := make([]Request, size)
		for i := 0; i < size; i += 2 {
			requests[i].Payload = []byte("{")
		}
		for i, err := range checkAll(requests) {
			if errors.Is(err, ErrInvalidArgument) != (i%2 == 0) {
				t.Fatalf("item %d of %d: %v", i, size, err)
			}
		}
	}
}
