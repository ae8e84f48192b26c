package pgqueue

import (
	"encoding/json"
	"fmt"
	"time"

	"github.com/pgqueue/pgqueue/gen"
)

// arguments converts requests to the arguments of a SQL enqueue function. The field form selects which of three fields receives the result:
// single for try_enqueue, arrays for enqueue_arrays, or item for one JSON item of enqueue_many. The method bind, in enqueue_request.go,
// does the conversion.
type arguments struct {
	form     argumentForm
	requests []Request // exactly one, except for arraysForm

	single gen.TryEnqueueParams
	arrays gen.EnqueueArraysParams
	item   map[string]any
}

type argumentForm int

const (
	singleForm argumentForm = iota
	arraysForm
	itemForm
)

// single converts r to the arguments of the SQL functions that enqueue a single task, try_enqueue and try_enqueue_unique.
func (c *Client) single(r Request) gen.TryEnqueueParams {
	a := arguments{form: singleForm, requests: []Request{r}}
	a.single = gen.TryEnqueueParams{TaskName: r.TaskName, GroupID: optional(r.GroupID), Namespace: &c.namespace}
	if r.NoWait {
		a.single.Wait = new(false)
	}
	a.bind()
	return a.single
}

// arrays returns the arguments of enqueue_arrays, without the arrays that no request uses.
func (c *Client) arrays(requests []Request) gen.EnqueueArraysParams {
	a := arguments{form: arraysForm, requests: requests}
	a.arrays = gen.EnqueueArraysParams{TaskNames: make([]string, len(requests)), Namespace: &c.namespace}
	for i := range requests {
		a.arrays.TaskNames[i] = requests[i].TaskName
	}
	a.bind()
	return a.arrays
}

// item encodes the request as an item of enqueue_many. An item has no fields for GroupID and NoWait, so the caller must pass those to the
// database separately, or reject a request that sets them.
func (r Request) item() (map[string]any, error) {
	if err := r.Check(); err != nil {
		return nil, err
	}
	a := arguments{form: itemForm, requests: []Request{r}, item: map[string]any{"task_name": r.TaskName}}
	a.bind()
	return a.item, nil
}

func (r Request) itemJSON() (json.RawMessage, error) {
	item, err := r.item()
	if err != nil {
		return nil, err
	}
	return json.Marshal(item)
}

// bindValue copies one field of the requests to the destination that a.form selects: *single, *array (one element per request) or
// a.item[name]. The get function reads the field from a request, and returns nil if the field is not set.
func bindValue[T any](a *arguments, name string, single **T, array *[]*T, get func(*Request) *T) {
	switch a.form {
	case singleForm:
		*single = get(&a.requests[0])
	case arraysForm:
		*array = column(a.requests, get)
	case itemForm:
		v := get(&a.requests[0])
		if v == nil {
			return
		}
		if d, ok := any(*v).(time.Duration); ok {
			a.item[name] = interval(d)
		} else {
			a.item[name] = *v
		}
	}
}

// bindJSON is like bindValue, for a field that holds JSON. In arraysForm, it combines the values of all requests into one JSON array.
func bindJSON(a *arguments, name string, single, array *json.RawMessage, get func(*Request) json.RawMessage) {
	switch a.form {
	case singleForm:
		*single = get(&a.requests[0])
	case arraysForm:
		*array = jsonArray(a.requests, get)
	case itemForm:
		if v := get(&a.requests[0]); v != nil {
			a.item[name] = v
		}
	}
}

// bindStrings is like bindValue, for a field that holds a list of strings. In arraysForm, it combines the lists of all requests into one
// JSON array of arrays.
func bindStrings(a *arguments, name string, single *[]string, array *json.RawMessage, get func(*Request) []string) {
	switch a.form {
	case singleForm:
		*single = get(&a.requests[0])
	case arraysForm:
		*array = stringArrays(a.requests, get)
	case itemForm:
		if v := get(&a.requests[0]); v != nil {
			a.item[name] = v
		}
	}
}

// column returns one value per request, or nil if no request sets the field, so that the argument can be omitted.
func column[T any](requests []Request, value func(*Request) *T) []*T {
	var values []*T
	for i := range requests {
		if v := value(&requests[i]); v != nil {
			if values == nil {
				values = make([]*T, len(requests))
			}
			values[i] = v
		}
	}
	return values
}

// jsonArray is like column, but for JSON values. It returns a JSON array with one element per request, which is null if the request has no
// value. It returns nil if no request has a value.
func jsonArray(requests []Request, value func(*Request) json.RawMessage) json.RawMessage {
	size, some := 2, false
	for i := range requests {
		v := value(&requests[i])
		size += max(len(v), len("null")) + 1
		some = some || v != nil
	}
	if !some {
		return nil
	}
	text := make(json.RawMessage, 0, size)
	text = append(text, '[')
	for i := range requests {
		if i > 0 {
			text = append(text, ',')
		}
		if v := value(&requests[i]); v != nil {
			text = append(text, v...)
		} else {
			text = append(text, "null"...)
		}
	}
	return append(text, ']')
}

// stringArrays is like the function column, but for a field that is a list of strings. It returns a JSON array with one list per request,
// or nil if no request sets the field.
func stringArrays(requests []Request, value func(*Request) []string) json.RawMessage {
	var all [][]string
	for i := range requests {
		if list := value(&requests[i]); list != nil {
			if all == nil {
				all = make([][]string, len(requests))
			}
			all[i] = list
		}
	}
	if all == nil {
		return nil
	}
	text, err := json.Marshal(all)
	if err != nil {
		panic(err) // strings always marshal
	}
	return text
}

func put[T comparable](item map[string]any, name string, value T) {
	if value != *new(T) {
		item[name] = value
	}
}

func intervalText(d time.Duration) string {
	if d == 0 {
		return ""
	}
	return interval(d)
}

// interval formats a duration as a PostgreSQL interval. It uses minutes as well as microseconds, because PostgreSQL 14 rejects a number
// above 2^31 in an interval's text, and 2^31 microseconds is only about 36 minutes.
func interval(d time.Duration) string {
	return fmt.Sprintf("%d minutes %d microseconds", d/time.Minute, (d % time.Minute).Microseconds())
}

// truncateTime truncates t to microseconds, the database's resolution. It returns nil for the zero time.
//
// Truncating here gives a time the same value however it is sent. A batch can send it as text, which the server would round, whereas pgx
// truncates it for a single enqueue. The values must match because an enqueue that reuses a window key is compared with the original
// request.
func truncateTime(t time.Time) *time.Time {
	if t.IsZero() {
		return nil
	}
	return new(t.UTC().Truncate(time.Microsecond))
}

func optional[T comparable](v T) *T {
	if v == *new(T) {
		return nil
	}
	return new(v) // returning &v would allocate even for the zero value
}
