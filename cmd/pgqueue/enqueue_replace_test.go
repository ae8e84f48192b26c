package main

import "testing"

func TestStoredSize(t *testing.T) {
	for text, want := range map[string]int{
		`{ "a" : [1, 2] }`: len(`{"a":[1,2]}`),
		`"a \" \\" `:       len(`"a q b"`),
		`"\u00e9\u00e9"`:   len(`"ee"`),
		`"\`:               2,
	} {
		if got := storedSize([]byte(text)); got != want {
			t.Errorf("%s has the size %d, want %d", text, got, want)
		}
	}
}
