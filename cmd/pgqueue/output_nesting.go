package main

import (
	"encoding/json"
	"reflect"
	"strings"

	"github.com/pgqueue/pgqueue/internal/jsonb"
)

// maxEncodedDepth is the deepest nesting that encoding/json accepts in a json.RawMessage.
const maxEncodedDepth = 10000

// quoteDeepValues replaces each json.RawMessage in v that is too deep to be encoded by a JSON string with its text.
func quoteDeepValues(v reflect.Value) {
	switch kind := v.Kind(); {
	case kind == reflect.Slice && v.Type() == reflect.TypeFor[json.RawMessage]():
		if v.CanSet() && jsonb.Depth(v.Bytes()) > maxEncodedDepth {
			// PostgreSQL has escaped all control characters in the text.
			v.SetBytes([]byte(`"` + strings.NewReplacer(`\`, `\\`, `"`, `\"`).Replace(string(v.Bytes())) + `"`))
		}
	case kind == reflect.Pointer:
		quoteDeepValues(v.Elem())
	case kind == reflect.Slice:
		for i := range v.Len() {
			quoteDeepValues(v.Index(i))
		}
	case kind == reflect.Struct:
		for i := range v.NumField() {
			quoteDeepValues(v.Field(i))
		}
	}
}
