package jsonedit

import (
	"cmp"
	"encoding/json"
	"errors"
	"maps"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// Comparison is a value before and after an edit.
type Comparison struct{ before, after any }

// Compare parses the two values.
func Compare(before, after json.RawMessage) (c Comparison, err error) {
	c.before, c.after, err = decodeBoth(before, after)
	return c, err
}

// Changed reports whether the values differ. Numbers are compared as text.
func (c Comparison) Changed() bool { return !reflect.DeepEqual(c.before, c.after) }

// Lost returns the sorted paths of what the edit removes, such as address.street. Arrays are compared by position: items[].sku is a member
// of some elements, and items[2:] the elements from the third on. A string, number or boolean is lost if an object or array takes its
// place, and only changed if another scalar does.
func (c Comparison) Lost() []string {
	paths := map[string]bool{}
	addLost(paths, "", c.before, c.after)
	return slices.Sorted(maps.Keys(paths))
}

func addLost(paths map[string]bool, path string, before, after any) {
	switch old := before.(type) {
	case object:
		members, _ := after.(object)
		for name, value := range old {
			if kept, found := members[name]; found {
				addLost(paths, memberPath(path, name), value, kept)
			} else {
				paths[memberPath(path, name)] = true
			}
		}
	case []any:
		elements, _ := after.([]any)
		for i := range min(len(old), len(elements)) {
			addLost(paths, path+"[]", old[i], elements[i])
		}
		if len(old) > len(elements) {
			paths[path+"["+strconv.Itoa(len(elements))+":]"] = true
		}
	case string, json.Number, bool:
		switch after.(type) {
		case object, []any:
			paths[cmp.Or(path, "(the whole value)")] = true
		}
	}
}

var plainName = regexp.MustCompile(`^[\w-]+$`)

// memberPath appends a name to a path. It cuts a long path short, which bounds the work for deeply nested values.
func memberPath(path, name string) string {
	const maxBytes = 200
	if !plainName.MatchString(name) {
		name = strconv.Quote(name)
	}
	if path = strings.TrimPrefix(path+"."+name, "."); len(path) > maxBytes {
		return strings.ToValidUTF8(path[:maxBytes], "") + "..."
	}
	return path
}

// Texts returns both values with their members in the same order. If either has over maxBytes, it abridges both to the members that differ.
func (c Comparison) Texts(maxBytes int) (before, after json.RawMessage, abridged bool, err error) {
	before, after, err = encodeBoth(c.before, c.after)
	if size := len(before); err == nil && max(size, len(after)) > maxBytes && c.Changed() {
		before, after, err = encodeBoth(differences(c.before, c.after))
		abridged = len(before) < size
	}
	return before, after, abridged, err
}

func encodeBoth(x, y any) (a, b json.RawMessage, err error) {
	a, first := encode(x)
	b, second := encode(y)
	return a, b, errors.Join(first, second)
}

func differences(before, after any) (any, any) {
	a, _ := before.(object)
	b, _ := after.(object)
	if a == nil || b == nil {
		return before, after
	}
	a, b = maps.Clone(a), maps.Clone(b)
	for name, old := range a {
		if value, found := b[name]; found && reflect.DeepEqual(old, value) {
			delete(a, name)
			delete(b, name)
		} else if found {
			a[name], b[name] = differences(old, value)
		}
	}
	return a, b
}
