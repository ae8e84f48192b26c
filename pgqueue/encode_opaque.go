package pgqueue

// This file finds the structs in a task's arguments that JSON empties, because all of their fields are unexported.

import (
	"reflect"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
)

// emptiedStruct returns the type of a struct in v that holds data but has no field that JSON could encode, or nil. seen holds the values
// already visited.
//
// Unless everywhere is set, it skips the fields that another module declares. An SDK's struct often has such a field for its own
// bookkeeping, and the application cannot tag it.
func emptiedStruct(v reflect.Value, everywhere bool, seen map[reflect.Value]bool) reflect.Type {
	if !v.IsValid() || v.IsZero() || seen[v] || marshalsItself(v) {
		return nil
	}
	seen[v] = true
	switch v.Kind() {
	case reflect.Pointer, reflect.Interface:
		return emptiedStruct(v.Elem(), everywhere, seen)
	case reflect.Struct:
		fields := slices.DeleteFunc(reflect.VisibleFields(v.Type()), func(f reflect.StructField) bool { return !f.IsExported() })
		if len(fields) == 0 && hasData(v) {
			return v.Type()
		}
		for _, field := range fields {
			content, err := v.FieldByIndexErr(field.Index) // an error means that the field belongs to a nil embedded pointer
			if err != nil || !holdsData(field) || !everywhere && inOtherModule(declaringStruct(v.Type(), field)) {
				continue
			}
			if lost := emptiedStruct(content, everywhere, seen); lost != nil {
				return lost
			}
		}
	case reflect.Map, reflect.Slice, reflect.Array:
		if v.Type().Elem().Kind() == reflect.Uint8 {
			return nil
		}
		for _, content := range v.Seq2() {
			if lost := emptiedStruct(content, everywhere, seen); lost != nil {
				return lost
			}
		}
	default:
	}
	return nil
}

// marshalsItself reports whether encoding/json would call a method of v. It calls one with a pointer receiver only if v is addressable.
func marshalsItself(v reflect.Value) bool { return marshalerOf(receiver(v.Type(), v.CanAddr())) != nil }

// isDataField reports whether a field of the struct type t holds data. In a protobuf message, the fields without a tag are bookkeeping.
func isDataField(t reflect.Type, field reflect.StructField) bool {
	_, protobuf := reflect.PointerTo(t).MethodByName("ProtoReflect")
	return holdsData(field) && (!protobuf || strings.HasPrefix(string(field.Tag), "protobuf"))
}

// hasData reports whether a field of the struct v is set.
func hasData(v reflect.Value) bool {
	for field, content := range v.Fields() {
		if isDataField(v.Type(), field) && !content.IsZero() {
			return true
		}
	}
	return false
}

// declaringStruct returns t, or the embedded struct from which t gets the field.
func declaringStruct(t reflect.Type, field reflect.StructField) reflect.Type {
	if len(field.Index) == 1 {
		return t
	}
	return pointee(t.FieldByIndex(field.Index[:len(field.Index)-1]).Type)
}

// inOtherModule reports whether t is declared neither in the program's main module nor in the standard library.
func inOtherModule(t reflect.Type) bool {
	path := strings.TrimSuffix(t.PkgPath(), "_test")
	host, _, _ := strings.Cut(path, "/")
	return strings.Contains(host, ".") && !strings.HasPrefix(path+"/", mainModule()+"/")
}

var mainModule = sync.OnceValue(func() string {
	if info, ok := debug.ReadBuildInfo(); ok {
		return info.Main.Path
	}
	return ""
})
