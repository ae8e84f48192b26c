package operate_test

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/pgqueue/pgqueue/gen"
	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
	"github.com/pgqueue/pgqueue/internal/ops/bulk"
	"github.com/pgqueue/pgqueue/internal/slow"
	"github.com/pgqueue/pgqueue/pgqueue"
)

// mergeExamples has the original, the patch and the result of each example in appendix A of RFC 7396 whose patch is an object, and then
// one with large numbers.
const mergeExamples = `{"a":"b"} {"a":"c"} {"a":"c"}
{"a":"b"} {"b":"c"} {"a":"b","b":"c"}
{"a":"b"} {"a":null} {}
{"a":"b","b":"c"} {"a":null} {"b":"c"}
{"a":["b"]} {"a":"c"} {"a":"c"}
{"a":"c"} {"a":["b"]} {"a":["b"]}
{"a":{"b":"c"}} {"a":{"b":"d","c":null}} {"a":{"b":"d"}}
{"a":[{"b":"c"}]} {"a":[1]} {"a":[1]}
{"e":null} {"a":1} {"a":1,"e":null}
[1,2] {"a":"b","c":null} {"a":"b"}
{} {"a":{"bb":{"ccc":null}}} {"a":{"bb":{}}}
{"a":{"b":9223372036854775807}} {"a":{"c":[-9007199254740993,1.10]}} {"a":{"b":9223372036854775807,"c":[-9007199254740993,1.10]}}`

func TestQ40_MergePatch(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	repairCases(t, map[string]func(*testing.T, repairEnv){
		"the preview, a copy and an edit follow the RFC": func(t *testing.T, q repairEnv) {
			for _, example := range Lines(mergeExamples) {
				id := q.Add(t, gen.EnqueueParams{TaskName: "send", Payload: []byte(example[0])})
				edit := pgqueue.PayloadEdit{MergePatch: []byte(example[1])}
				preview, err := bulk.Edit(edit, false).PayloadChange(t.Context(), q.c, []pgqueue.TaskID{id})
				NoError(t, err)
				copied, err := q.c.CopyTask(t.Context(), id, pgqueue.CopyOptions{MergePatch: edit.MergePatch})
				NoError(t, err)
				wantChanged(t, true)(q.c.EditTask(t.Context(), id, edit))
				wantChanged(t, false)(q.c.EditTask(t.Context(), id, edit))
				for _, got := range []json.RawMessage{preview.After, q.Task(t, copied.TaskID).Payload, q.Task(t, id).Payload} {
					if Show(got) != example[2] {
						t.Errorf("%s gives %s", example, got)
					}
				}
			}
		},
		"another merge makes another copy": func(t *testing.T, q repairEnv) {
			id := q.One(t, `"payload": {}`)
			NoError(t, ErrorOf(q.c.CopyTask(t.Context(), id, pgqueue.CopyOptions{})))
			q.wantCopy(t, id, pgqueue.Created)
			q.wantCopy(t, id, pgqueue.Reused)
		},
		"a patch that is no object is refused": func(t *testing.T, q repairEnv) {
			id := q.One(t, `"payload": {"order": 4}`)
			for _, patch := range []string{`[{"op": "remove", "path": "/note"}]`, `"{\"order\": 5}"`, "null", "5"} {
				edit := pgqueue.PayloadEdit{MergePatch: []byte(patch)}
				WantInvalidArgument(t, ErrorOf(q.c.EditTask(t.Context(), id, edit)), "must be an object")
				WantInvalidArgument(t, ErrorOf(q.c.ExplainEdits(t.Context(), []pgqueue.TaskID{id}, edit)), "must be an object")
				q.wantNoCopy(t, id, pgqueue.CopyOptions{MergePatch: edit.MergePatch, DiscardOriginal: true}, pgqueue.ErrInvalidArgument)
			}
			q.wantAudit(t)
		},
		"bad arguments": func(t *testing.T, q repairEnv) {
			id, empty := q.One(t, `"payload": {}`), []byte("{}")
			for _, o := range []pgqueue.CopyOptions{
				{MergePatch: empty, Patch: empty}, {MergePatch: empty, Payload: empty}, {MergePatch: []byte("{")},
				{MergePatch: []byte(strings.Repeat(`{"a":`, 101) + "1" + strings.Repeat("}", 101))},
			} {
				q.wantNoCopy(t, id, o, pgqueue.ErrInvalidArgument)
			}
		},
	})
}
