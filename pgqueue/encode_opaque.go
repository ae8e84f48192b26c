package pgqueue

// This file finds the structs that JSON empties in a task's arguments or a step's result, because all of their fields are unexported.

import (
	"cmp"
	"reflect"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
)

// emptiedSearch looks for a struct that holds data but has no field that JSON could encode.
type emptiedSearch struct {
	// everywhere includes the fields that third parties declare. An SDK's struct often has such a field for its own bookkeeping, and the
	// application cannot tag it.
	everywhere bool
	// byType searches the value's type, as if every field were set. It leaves out the fields that the standard library declares, which are
	// usually unset, like url.URL.User.
	byType bool
	seen   map[any]bool
}

// check returns an ErrInvalidArgument if v contains such a struct.
func (s emptiedSearch) check(v reflect.Value) error {
	s.seen = map[any]bool{}
	if lost := s.find(v); lost != nil {
		return invalidArgument("%s has only unexported fields, so JSON encodes it as {}: export them, implement json.Marshaler, "+
			"or tag its field `json:\"-\"`", lost)
	}
	return nil
}

func (s emptiedSearch) find(v reflect.Value) reflect.Type {
	if !v.IsValid() || !s.byType && v.IsZero() || marshalsItself(v) {
		return nil
	}
	var key any = v
	if s.byType {
		key = visitedType{v.Type(), v.CanAddr()}
	}
	if s.seen[key] {
		return nil
	}
	s.seen[key] = true
	switch kind := v.Kind(); {
	case kind == reflect.Struct:
		return s.findInStruct(v)
	case kind == reflect.Interface, kind == reflect.Pointer && !s.byType:
		return s.find(v.Elem())
	case kind != reflect.Pointer && kind != reflect.Map && kind != reflect.Slice && kind != reflect.Array, v.Type().Elem().Kind() == reflect.Uint8:
		return nil
	case s.byType:
		return s.find(zeroValue(v.Type().Elem(), kind == reflect.Pointer || kind == reflect.Slice || kind == reflect.Array && v.CanAddr()))
	}
	for _, content := range v.Seq2() {
		if lost := s.find(content); lost != nil {
			return lost
		}
	}
	return nil
}

func (s emptiedSearch) findInStruct(v reflect.Value) reflect.Type {
	t := v.Type()
	fields := slices.DeleteFunc(reflect.VisibleFields(t), func(f reflect.StructField) bool { return !isJSONMember(t, f) })
	// VisibleFields omits the fields of embedded structs that have one name in Go, although their tags can give them different names in JSON.
	isNamed := func(f jsonField) bool { return f.name != "" }
	if len(fields) == 0 && s.hasData(v) && !slices.ContainsFunc(jsonFields(t, "", false, nil), isNamed) {
		return t
	}
	for _, field := range fields {
		if !holdsData(field) || !s.includes(declaringStruct(t, field)) {
			continue
		}
		content, err := v.FieldByIndexErr(field.Index)
		if err != nil { // the field belongs to a nil embedded pointer
			content = zeroValue(field.Type, true)
		}
		if lost := s.find(content); lost != nil {
			return lost
		}
	}
	return nil
}

// includes reports whether the search covers the fields that the struct type t declares.
func (s emptiedSearch) includes(t reflect.Type) bool {
	path := strings.TrimSuffix(t.PkgPath(), "_test")
	host, _, _ := strings.Cut(path, "/")
	return s.everywhere || isOwnPackage(path, ownPaths()) || !s.byType && !strings.Contains(host, ".")
}

// hasData reports whether a field of the struct v is set.
func (s emptiedSearch) hasData(v reflect.Value) bool {
	for field, content := range v.Fields() {
		if isDataField(v.Type(), field) && (s.byType || !content.IsZero()) {
			return true
		}
	}
	return false
}

func zeroValue(t reflect.Type, addressable bool) reflect.Value {
	if addressable {
		return reflect.New(t).Elem()
	}
	return reflect.Zero(t)
}

// isJSONMember reports whether a visible field of the struct type t is a member of t's own JSON object.
func isJSONMember(t reflect.Type, field reflect.StructField) bool {
	for depth := 1; depth < len(field.Index); depth++ {
		if !isInlined(t.FieldByIndex(field.Index[:depth])) {
			return false
		}
	}
	return (field.IsExported() || field.Anonymous && pointee(field.Type).Kind() == reflect.Struct) && !isInlined(field)
}

// isInlined reports whether field is an embedded struct that JSON replaces with that struct's fields.
func isInlined(field reflect.StructField) bool {
	name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
	return field.Anonymous && name == "" && pointee(field.Type).Kind() == reflect.Struct
}

// marshalsItself reports whether encoding/json would call a method of v. It calls one with a pointer receiver only if v is addressable.
func marshalsItself(v reflect.Value) bool { return marshalerOf(receiver(v.Type(), v.CanAddr())) != nil }

// isDataField reports whether a field of the struct type t holds data. In a protobuf message, the fields without a tag are bookkeeping.
func isDataField(t reflect.Type, field reflect.StructField) bool {
	_, protobuf := reflect.PointerTo(t).MethodByName("ProtoReflect")
	return holdsData(field) && (!protobuf || strings.HasPrefix(string(field.Tag), "protobuf"))
}

// declaringStruct returns t, or the embedded struct from which t gets the field.
func declaringStruct(t reflect.Type, field reflect.StructField) reflect.Type {
	if len(field.Index) == 1 {
		return t
	}
	return pointee(t.FieldByIndex(field.Index[:len(field.Index)-1]).Type)
}

// isOwnPackage reports whether the package with the given path is the program's own. An unnamed struct has the path "".
func isOwnPackage(path string, own []string) bool {
	return path == "" || path == "main" || slices.ContainsFunc(own, func(prefix string) bool { return strings.HasPrefix(path+"/", prefix+"/") })
}

var ownPaths = sync.OnceValue(func() []string {
	if info, ok := debug.ReadBuildInfo(); ok {
		return ownPathsOf(info)
	}
	return nil
})

// ownPathsOf returns the import paths under which a program's authors can edit the code: the main module's domain, or its account on a
// public host, and the modules that are built from a local directory.
func ownPathsOf(info *debug.BuildInfo) []string {
	owner, rest, _ := strings.Cut(info.Main.Path, "/")
	if owner == "github.com" || owner == "gitlab.com" || owner == "bitbucket.org" {
		account, _, _ := strings.Cut(rest, "/")
		owner += "/" + account
	}
	paths := []string{owner}
	for _, module := range info.Deps {
		if cmp.Or(module.Replace, module).Version == "(devel)" {
			paths = append(paths, module.Path)
		}
	}
	return paths
}
