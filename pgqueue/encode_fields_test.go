package pgqueue

import (
	"encoding/json"
	"math/big"
	"net/netip"
	"reflect"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/uuid"
)

type (
	mixedFields struct {
		Order  int
		tenant string
	}
	userPart   struct{ ID int }
	orderPart  struct{ ID int }
	taggedPart struct {
		Key int `json:"ID"`
	}
	hiddenPart struct{ id int }
	twoIDs     struct {
		userPart
		*orderPart
	}
	embedsTime struct {
		time.Time
		Order int
	}
	ownMethod         embedsTime
	ownOnPointer      mixedFields
	ownGeneric[T any] struct {
		time.Time
		Value T
	}
	embedsGeneric[T any] struct {
		ownMethod
		Value T
	}
	protoMessage mixedFields
	treeNode     struct {
		*treeNode
		Children []treeNode
	}
)

func (ownMethod) MarshalJSON() ([]byte, error)     { return []byte("1"), nil }
func (*ownOnPointer) MarshalJSON() ([]byte, error) { return []byte("1"), nil }
func (ownGeneric[T]) MarshalJSON() ([]byte, error) { return []byte("1"), nil }
func (*protoMessage) ProtoReflect()                {}

// D15: the fields that JSON drops are found at any depth, and deliberate omissions are not reported.
func TestDroppedFields(t *testing.T) {
	for _, c := range []struct {
		value any
		want  string
	}{
		{mixedFields{1, "a"}, "mixedFields.tenant: export it"},
		{twoIDs{userPart{1}, &orderPart{2}}, "twoIDs.userPart.ID: pgqueue.twoIDs.orderPart.ID has the same name"},
		{embedsTime{}, "embedsTime.Order: the embedded time.Time"},
		{struct{ embedsTime }{}, "embedsTime.Order"},
		{embedsGeneric[int]{}, ".Value: the embedded pgqueue.ownMethod"},
		{ownOnPointer{}, "ownOnPointer.tenant"},
		{map[string]ownOnPointer{}, "ownOnPointer.tenant"},
		{struct {
			uuid.UUID
			N int
		}{}, ".N: the embedded uuid.UUID"},
		{&struct {
			ownOnPointer
			N int
		}{}, ".N: the embedded pgqueue.ownOnPointer"},
		{struct {
			userPart
			ID string
		}{}, ".userPart.ID: "},
		{struct {
			taggedPart
			userPart
		}{}, ".userPart.ID: "},
		{struct {
			hiddenPart
			N int
		}{hiddenPart{1}, 2}, ".hiddenPart.id: export it"},

		{nil, ""},
		{ownMethod{}, ""},
		{&ownOnPointer{}, ""},
		{[]ownOnPointer{}, ""},
		{ownGeneric[string]{}, ""},
		{protoMessage{}, ""},
		{treeNode{treeNode: nil}, ""},
		{struct{ time.Time }{}, ""},
		{struct {
			userPart  `json:"user"`
			orderPart `json:"order"`
		}{}, ""},
		{struct {
			time.Time
			Order int `json:"-"`
		}{}, ""},
		{struct {
			At      time.Time
			ID      *uuid.UUID
			Amount  *big.Int
			Hosts   map[netip.Addr]json.RawMessage
			Any     any
			Skipped mixedFields `json:"-"`
			cache   string      `json:"-"`
			_       int
			lock    *sync.Mutex
			done    func()
		}{}, ""},
	} {
		types := []reflect.Type{reflect.TypeOf(c.value)}
		if of := types[0]; of != nil && !strings.Contains(of.String(), "ownOnPointer") { // nesting changes whether it is addressable
			types = append(types, reflect.PointerTo(of), reflect.SliceOf(of), reflect.ArrayOf(1, of),
				reflect.MapOf(reflect.TypeFor[string](), of), reflect.StructOf([]reflect.StructField{{Name: "Field", Type: of}}))
		}
		for _, of := range types {
			got := (&TaskOptions[any]{UniquePayload: true}).droppedField(of)
			if (got == "") != (c.want == "") || !strings.Contains(got, c.want) {
				t.Errorf("%v: got %v, want %q", of, got, c.want)
			}
		}
	}
}
