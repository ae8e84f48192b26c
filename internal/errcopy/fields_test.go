package errcopy

import (
	"reflect"
	"testing"
)

func TestPlainRejectsReferences(t *testing.T) {
	for _, c := range []struct {
		value any
		want  bool
	}{
		{map[string][]int{}, true},
		{map[string]*int{}, false},
		{map[*int]string{}, false},
		{map[any]string{}, false},
		{[]struct{ Err error }{}, false},
	} {
		if got := plain(reflect.TypeOf(c.value), 0); got != c.want {
			t.Errorf("plain(%T) = %t, want %t", c.value, got, c.want)
		}
	}
}
