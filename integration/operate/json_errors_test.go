package operate_test

import (
	"html"
	"net/http"
	"net/url"
	"strings"
	"testing"

	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
	"github.com/pgqueue/pgqueue/internal/slow"
	"github.com/pgqueue/pgqueue/pgqueue/pgqueueui"
)

// wrongCharacters maps invalid JSON to the cause that every input must report for it.
var wrongCharacters = map[string]string{
	`{“a”:1}`:           `invalid character '“' (U+201C)`,
	"{\"a\":\u00a01}":   `invalid character '\u00a0' (U+00A0)`,
	"{\"a\":\ufeff1}":   `invalid character '\ufeff' (U+FEFF)`,
	"{\"a\":\x931}":     `the byte \x93 is not valid UTF-8`,
	"{\"a\":\"b\xe9\"}": `the byte \xe9 is not valid UTF-8`,
}

// cliJSONErrors checks that every JSON input of the CLI names the wrong character, and changes nothing.
func cliJSONErrors(t *testing.T, bin string) {
	s, e := NewCLIEnv(t, bin)
	id := createdID(t, s, "t", "--payload", "{}")
	for text, cause := range wrongCharacters {
		for _, command := range []string{
			"enqueue t --payload", "enqueue t --metadata", "signal --id " + id + " s", "tasks --payload-contains", "tasks --metadata-contains",
			"edit " + id + " --merge", "edit " + id + " --patch", "edit " + id + " --set-payload", "copy " + id + " --set-options",
		} {
			s.Fails(t, 2, "", cause, append(strings.Fields(command), text)...)
		}
		s.Fails(t, 2, text, cause, "enqueue", "t", "--payload", "-")
		s.Fails(t, 2, text, cause, "signal", "--id", id, "s", "-")
		line := `{"task":"t","payload":` + text + "}"
		for _, file := range []string{line, "[\n" + line + "\n]"} {
			p := s.Start(t, file, "enqueue", "--ndjson", "-")
			if code := p.Wait(t); code != 1 {
				t.Errorf("%q: exit code %d, want 1", file, code)
			}
			WantInOutput(t, p.Stdout.String()+p.Stderr.String(), cause)
		}
	}
	if got := Value[string](t, e.Pool, "select string_agg(payload::text, ' ') from pgqueue.task_view"); got != "{}" {
		t.Errorf("the payloads are %s, want only {}", got)
	}
	w := s.Start(t, "", "work", "--drain", "--result", "--exec", "echo '{“a”:1}'")
	if code := w.Wait(t); code != 0 {
		t.Errorf("work: exit code %d, want 0", code)
	}
	WantInOutput(t, w.Stderr.String(), "stdout is not JSON: invalid character '“' (U+201C)")
}

// Every JSON field of the web UI names the wrong character.
func TestUI_JSONErrors(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	e := NewEnv(t, RealClock)
	site := e.UI(t, pgqueueui.Options{AllowWrite: true})
	id, other := e.Create(t, e.Active("k")).String(), e.Create(t, e.Active("l")).String()
	for text, cause := range wrongCharacters {
		for _, form := range []struct{ query, field string }{
			{"do=edit", "new_payload"}, {"do=copy", "new_payload"}, {"do=edit&id=" + other, "merge"}, {"do=signal&step=s", "value"},
		} {
			page := site.Get(t, "/operate?"+form.query+"&id="+id, http.StatusOK, `name="`+form.field+`"`)
			WantInOutput(t, html.UnescapeString(submitPage(t, site, "/operate", page, form.field, text).Text), cause)
		}
		for _, field := range []string{"payload_contains", "metadata_contains"} {
			page := site.Get(t, "/tasks?"+url.Values{field: {text}}.Encode(), http.StatusBadRequest)
			WantInOutput(t, html.UnescapeString(page), cause)
		}
	}
}
