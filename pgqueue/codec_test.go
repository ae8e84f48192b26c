package pgqueue

import (
	"bytes"
	"encoding/json"
	"errors"
	"strings"
	"testing"
)

func testCodec(t *testing.T) valueCodec {
	t.Helper()
	codec, err := NewAESCodec(AESKeys{Current: bytes.Repeat([]byte{1}, 32), Digest: bytes.Repeat([]byte{2}, 32)})
	if err != nil {
		t.Fatal(err)
	}
	c, err := newValueCodec(codec)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// storedVector was made with Node's crypto module, from "Envelope format" in docs/reference/guarantees.md.
const storedVector = `{"$pgqueue":"v1:f2317febf6e68cb4","key":"2b038ce8efe4eafd",` +
	`"digest":"a4f2e6b050db2482862b8778728545dd64c2c25317b76e4c23af90fd5e89589e",` +
	`"data":"M4nVQv+rEzvx8wSfrBRohTMo7IG4EFkfLfcL2/n0Wl0Q9LLPVz9nBU19BXI7pBQu3UE766gX/pvjkDsi"}`

func TestCodecFormat(t *testing.T) {
	c, text := testCodec(t), json.RawMessage(storedVector)
	if err := c.decode(&text); err != nil || string(text) != `{"card": "4242"}` {
		t.Fatalf("decoded %s, %v", text, err)
	}
	header, _, _ := strings.Cut(storedVector, `"data"`)
	seen := map[string]bool{}
	for range 2 {
		stored, err := c.encodePayload([]byte(`{"card":"4242"}`))
		if err != nil || !strings.HasPrefix(string(stored), header) || seen[string(stored)] {
			t.Errorf("encoded %s, %v; want new data after %s", stored, err, header)
		}
		seen[string(stored)] = true
	}
}

func TestAESCodecDetectsChanges(t *testing.T) {
	c := testCodec(t)
	data, err := c.codec.Encode([]byte("1"))
	if err != nil {
		t.Fatal(err)
	}
	for i := range data {
		flipped := bytes.Clone(data)
		flipped[i] ^= 1
		for _, changed := range [][]byte{flipped, data[:i]} {
			if _, err := c.codec.Decode(c.current, changed); err == nil {
				t.Errorf("a change at byte %d is accepted", i)
			}
		}
	}
}

func TestCodecRejects(t *testing.T) {
	a, b := bytes.Repeat([]byte{1}, 32), bytes.Repeat([]byte{2}, 32)
	for want, keys := range map[string]AESKeys{
		"Digest has 0": {Current: a}, "Current has 16": {Current: a[:16], Digest: b}, "Current equals Digest": {Current: a, Digest: a},
		"Others[0] has 0": {Current: a, Digest: b, Others: [][]byte{nil}},
	} {
		if _, err := NewAESCodec(keys); !errors.Is(err, ErrInvalidArgument) || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
	for _, id := range []string{"", "a b"} {
		if _, err := newValueCodec(&aesCodec{current: id}); !errors.Is(err, ErrInvalidArgument) {
			t.Errorf("key ID %q: %v", id, err)
		}
	}
	for size, want := range map[int]error{786_000: nil, 787_000: ErrInvalidArgument} {
		if _, err := testCodec(t).encodeSignal(strings.Repeat("a", size)); !errors.Is(err, want) {
			t.Errorf("%d bytes: got %v, want %v", size, err, want)
		}
	}
}

// A map's keys are part of the secret, and encoding/json names them in its errors.
func TestCodecErrorHasNoMapKey(t *testing.T) {
	var args struct{ Owed map[string]int }
	err := testCodec(t).unmarshal(json.RawMessage(`{"Owed": {"secret": 12.5}}`), &args)
	if err == nil || err.Error() != "a value does not fit the Go type int" {
		t.Errorf("the error is %v", err)
	}
}
