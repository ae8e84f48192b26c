// Package jsonedit edits and compares JSON values, for clients that cannot leave that to the database. Numbers keep their digits.
package jsonedit

import (
	"bytes"
	"encoding/json"
	"errors"
	"maps"
)

type object = map[string]any

// ErrNotObject is the error of [Patch] for a value or a patch that is not an object.
var ErrNotObject = errors.New("not a JSON object")

// Merge applies a JSON Merge Patch (RFC 7396). It must agree with the SQL function pgqueue._merge_patch.
func Merge(target, patch json.RawMessage) (json.RawMessage, error) {
	t, p, err := decodeBoth(target, patch)
	if err != nil {
		return nil, err
	}
	return encode(merge(t, p))
}

// IsObject reports whether valid JSON is an object.
func IsObject(text json.RawMessage) bool { return bytes.HasPrefix(bytes.TrimSpace(text), []byte("{")) }

func merge(target, patch any) any {
	changes, ok := patch.(object)
	if !ok {
		return patch
	}
	members, ok := target.(object)
	if !ok {
		members = object{}
	}
	for name, change := range changes {
		if change == nil {
			delete(members, name)
		} else {
			members[name] = merge(members[name], change)
		}
	}
	return members
}

// Patch replaces the top-level members of target by those of patch.
func Patch(target, patch json.RawMessage) (json.RawMessage, error) {
	t, p, err := decodeBoth(target, patch)
	if err != nil {
		return nil, err
	}
	members, _ := t.(object)
	changes, _ := p.(object)
	if members == nil || changes == nil {
		return nil, ErrNotObject
	}
	maps.Copy(members, changes)
	return encode(members)
}

func decodeBoth(a, b json.RawMessage) (x, y any, err error) {
	decode := func(text []byte, into *any) error {
		d := json.NewDecoder(bytes.NewReader(text))
		d.UseNumber()
		return d.Decode(into)
	}
	err = errors.Join(decode(a, &x), decode(b, &y))
	return x, y, err
}

func encode(value any) (json.RawMessage, error) {
	var text bytes.Buffer
	e := json.NewEncoder(&text)
	e.SetEscapeHTML(false)
	err := e.Encode(value)
	return bytes.TrimSpace(text.Bytes()), err
}
