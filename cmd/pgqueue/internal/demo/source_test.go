package demo

import (
	"encoding/json"
	"strings"
	"testing"
	"unicode"
	"unicode/utf8"
)

func TestJSONField(t *testing.T) {
	const line = `{"id":7,"text":"a b","none":null,"empty":"","list":[1, 2],"on":true,"a.b":"dotted","a":{"b":"inner","c":{"d":1.0}}}`
	for path, want := range map[string]string{
		"id": "7", "text": "a b", "none": "", "empty": "", "list": "[1,2]", "on": "true", "a.b": "dotted", "a.c.d": "1.0", "a.c": `{"d":1.0}`,
		"missing": "", "id.x": "", "a.x.y": "", "": "", ".": "", "a.": "",
	} {
		if got := jsonField([]byte(line), path); got != want {
			t.Errorf("member %q is %q, want %q", path, got, want)
		}
	}
}

func FuzzParseObject(f *testing.F) {
	for _, line := range []string{`{"id":"a","object":"b"}`, `{"id":{"a":[]},"object":"\u0000"}`, `{"id":"` + strings.Repeat("x", 600) + `"}`, `{"id":"\ud800"}`, `[1]`, `{`} {
		f.Add(line)
	}
	f.Fuzz(func(t *testing.T, line string) {
		if line == "" {
			return
		}
		e, err := parseObject([]byte(line), keyFields{active: "object", window: "id"})
		if (err == nil) != (line[0] == '{' && json.Valid([]byte(line)) && utf8.ValidString(line)) {
			t.Errorf("%q: %v", line, err)
		}
		for _, key := range []string{e.activeKey, e.windowKey} {
			if len(key) > maxKey || !utf8.ValidString(key) || strings.ContainsFunc(key, unicode.IsControl) {
				t.Errorf("%q gives the key %q", line, key)
			}
		}
	})
}

func TestReadEvents(t *testing.T) {
	text := "\ufeff{\"id\":1}\r\n\n  {\"id\":2,\"object\":\"o\"}\nnonsense\n[]\n{\"id\":3}"
	in, err := readEvents(strings.NewReader(text), keyFields{}, 0)
	if err != nil || len(in.events) != 3 || in.skipped != 2 {
		t.Fatalf("%d events, %d skipped, %v; want 3, 2", len(in.events), in.skipped, err)
	}
	if e := in.events[1]; e.activeKey != "o" || e.windowKey != "2" || string(e.payload) != `{"id":2,"object":"o"}` {
		t.Errorf("the second event is %+v", e)
	}
	if in, err = readEvents(strings.NewReader(text), keyFields{}, 2); err != nil || len(in.events) != 2 {
		t.Errorf("with a limit of 2: %d events, %v", len(in.events), err)
	}
}

// The embedded sample webhooks must include both exact duplicates and duplicates with a changed payload, so that the demo shows both cases.
func TestWebhooks(t *testing.T) {
	in, err := readInput(Options{})
	if err != nil {
		t.Fatal(err)
	}
	bodies, again, changed := make(map[string]string), 0, 0
	for _, e := range in.events {
		if e.activeKey == "" || e.windowKey == "" {
			t.Fatalf("an event without a key: %s", e.payload)
		}
		body, seen := bodies[e.windowKey]
		switch {
		case !seen:
			bodies[e.windowKey] = string(e.payload)
		case body == string(e.payload):
			again++
		default:
			changed++
		}
	}
	if in.skipped > 0 || len(in.events) < 500 || again < 50 || changed < 10 {
		t.Errorf("%d events, %d skipped, %d redelivered, %d changed", len(in.events), in.skipped, again, changed)
	}
}

func TestFitKey(t *testing.T) {
	for _, text := range []string{"", "a\x00", "a\u0085", "\xff", strings.Repeat("x", maxKey+1)} {
		if got := fitKey(text); !strings.HasPrefix(got, "sha256:") {
			t.Errorf("%q fits as %q", text, got)
		}
	}
	for _, text := range []string{"a", strings.Repeat("x", maxKey), "ä 😀"} {
		if got := fitKey(text); got != text {
			t.Errorf("%q became %q", text, got)
		}
	}
}
