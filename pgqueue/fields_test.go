package pgqueue

import (
	"iter"
	"reflect"
	"strings"
	"testing"
	"time"
)

// eachField yields, for each exported field of T, a T in which only that field is set.
func eachField[T any]() iter.Seq2[string, T] {
	return func(yield func(string, T) bool) {
		for field := range reflect.TypeFor[T]().Fields() {
			if !field.IsExported() {
				continue
			}
			var one T
			reflect.ValueOf(&one).Elem().FieldByIndex(field.Index).Set(nonZero(field.Type))
			if !yield(field.Name, one) {
				return
			}
		}
	}
}

func nonZero(kind reflect.Type) reflect.Value {
	if kind.Kind() == reflect.Func {
		return reflect.MakeFunc(kind, func([]reflect.Value) []reflect.Value { return []reflect.Value{nonZero(kind.Out(0))} })
	}
	for _, sample := range []any{"1", 1, true, new(1), []string{"1"}, map[string]int{"1": 1}, time.Unix(1, 0), TaskID{1}, &TaskType[int]{}} {
		if v := reflect.ValueOf(sample); v.CanConvert(kind) {
			return v.Convert(kind)
		}
	}
	panic("add a sample of " + kind.String())
}

func TestCoalescingDropsNoField(t *testing.T) {
	t.Parallel()
	c := &Client{}
	for name, r := range eachField[Request]() {
		if r.coalescible() && reflect.DeepEqual(c.arrays([]Request{{}, r}), c.arrays([]Request{{}, {}})) {
			t.Errorf("a coalesced enqueue drops Request.%s", name)
		}
	}
}

func TestTaskTypeDropsNoOption(t *testing.T) {
	t.Parallel()
	for name, options := range eachField[TaskOptions[int]]() {
		with, without := &TaskType[int]{options: options}, &TaskType[int]{}
		if name == "Window" {
			key := func(int) string { return "k" }
			with.options.UniqueRequest, without.options.UniqueRequest = key, key
		}
		if name == "OnFailureDiscarded" {
			with.options.OnFailure, without.options.OnFailure = &TaskType[int]{}, &TaskType[int]{}
		}
		// A Request has no field for the OnFailure options and the templates, which take effect only through Register.
		if !strings.HasPrefix(name, "OnFailure") && !strings.HasSuffix(name, "Template") &&
			reflect.DeepEqual(with.Request(1), without.Request(1)) {
			t.Errorf("Request drops TaskOptions.%s", name)
		}
		// Register omits five options. ResourceKeys, ResourceCosts and FairnessKey are Go functions, which the database cannot call.
		// Register cannot declare those keys as required either, because the functions may return no key. Delay and DelayAtMost have no
		// equivalent in a declaration.
		if name != "ResourceKeys" && name != "ResourceCosts" && name != "FairnessKey" && name != "Delay" && name != "DelayAtMost" &&
			reflect.DeepEqual(with.declaration(), without.declaration()) {
			t.Errorf("Register drops TaskOptions.%s", name)
		}
	}
}

func TestArgumentsDropNoField(t *testing.T) {
	t.Parallel()
	c := &Client{}
	for name, r := range eachField[Request]() {
		// Unique is not an argument: it selects try_enqueue_unique instead of try_enqueue.
		if name != "Unique" && reflect.DeepEqual(c.single(r), c.single(Request{})) {
			t.Errorf("a single enqueue drops Request.%s", name)
		}
		if name != "GroupID" && name != "NoWait" && reflect.DeepEqual(c.arrays([]Request{r}), c.arrays([]Request{{}})) {
			t.Errorf("a batch drops Request.%s", name)
		}
	}
}
