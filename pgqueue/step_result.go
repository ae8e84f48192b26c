package pgqueue

import (
	"reflect"
	"slices"
)

// checkResultType returns an ErrInvalidArgument if JSON keeps none of the data of a step's result of type t, because t is a struct without
// exported fields, or a pointer to or collection of such structs. It accepts a struct that only nests one, as those of SDKs often do.
func checkResultType(t reflect.Type) error {
	var outer []reflect.Type
	for addressable := false; !slices.Contains(outer, t) && marshalerOf(receiver(t, addressable)) == nil; t = t.Elem() {
		outer = append(outer, t)
		switch t.Kind() {
		case reflect.Pointer, reflect.Slice, reflect.Map:
			addressable = t.Kind() != reflect.Map
		case reflect.Array:
		default:
			if t.Kind() == reflect.Struct && hidesAllData(t) {
				return invalidArgument("its result would be stored empty, because %s has only unexported fields: export them, "+
					"implement json.Marshaler or use another type", t)
			}
			return nil
		}
	}
	return nil
}

// hidesAllData reports whether the struct type t holds data, but has no exported field.
func hidesAllData(t reflect.Type) bool {
	fields := reflect.VisibleFields(t)
	return !slices.ContainsFunc(fields, reflect.StructField.IsExported) &&
		slices.ContainsFunc(fields, func(f reflect.StructField) bool { return isDataField(t, f) })
}
