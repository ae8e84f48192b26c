package enqueue_test

import (
	"encoding/json"
	"errors"
	"regexp"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/pgqueue/pgqueue/gen"
	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
	"github.com/pgqueue/pgqueue/pgqueue"
)

var templatePath = regexp.MustCompile(`\{\$\.[abc]\}`)

// formatTemplate returns the plain and the escaped key of a template whose paths all match templatePath.
func formatTemplate(template string, values map[string]string) (plain, escaped, all string) {
	texts, paths := templatePath.Split(template, -1), templatePath.FindAllString(template, -1)
	plain, escaped = texts[0], texts[0]
	for i, path := range paths {
		value, text := values[path[3:4]], texts[i+1]
		plain, all = plain+value+text, all+value
		if _, size := utf8.DecodeRuneInString(text); i < len(paths)-1 {
			value = strings.NewReplacer(`\`, `\\`, text[:size], `\`+text[:size]).Replace(value)
		}
		escaped += value + text
	}
	return plain, escaped, all
}

// D14, D16, D17: any text is either refused as a template, or accepted by every enqueue without an unexpected error. If its paths are
// simple, the key is the one that Go formats, either spelling finds the task, and so does a request from before the declaration.
func FuzzTemplates(f *testing.F) {
	h := newFuzzEnv(f)
	for _, template := range []string{
		"order:{$.a}:{$.b}", "{$.a}-{$.b}-{$.c}", `\{$.a}::{$.b}:-{$.c}\`, "{$.a}é😀{$.b}é", "{$.a}aa{$.b}a{$.a}", "{$.a}", "{$.a", "{$.a}{$.b}",
		`{$.a}\{$.b}`, `{$."a}"}`, "{strict $.a.b}.{$.*}", "{$.a.double() / 0}%{$[last]}", `{$.a ? (@ like_regex "(")}`, "{$x}", "{$.a}\t{$.b}",
	} {
		f.Add(template, "a:b", `\-é`, ":aaa-", false)
		f.Add(template, `-:\`, "", "é😀", true)
	}
	f.Fuzz(func(t *testing.T, template, a, b, c string, declareLater bool) {
		if all := template + "." + a + "." + b + "." + c; !utf8.ValidString(all) || strings.Contains(all, "\x00") {
			return // PostgreSQL cannot receive it
		}
		client, e := h.client(t)
		values := map[string]string{"a": a, "b": b, "c": c}
		payload, err := json.Marshal(values)
		NoError(t, err)
		r := pgqueue.Request{TaskName: "ship", Payload: payload}
		plain, escaped, all := formatTemplate(template, values)
		predictable := !strings.ContainsAny(templatePath.ReplaceAllString(template, ""), "{}") && all != "" && goodKey(escaped)
		var first pgqueue.Receipt
		if predictable && declareLater {
			first, err = client.Enqueue(t.Context(), pgqueue.Request{TaskName: "ship", Payload: payload, ActiveKey: plain})
			NoError(t, err)
		}
		err = gen.DeclareTask(t.Context(), e.Pool, gen.DeclareTaskParams{TaskName: "ship", ActiveKeyTemplate: &template, Namespace: &e.NS})
		if code := CodeOf(err); code == "22023" || code == "PQ006" {
			return
		}
		NoError(t, err)
		got, err := h.inTransaction(t, client, r)
		if !predictable && (errors.Is(err, pgqueue.ErrInvalidKey) || errors.Is(err, pgqueue.ErrKeyRequired) || errors.Is(err, pgqueue.ErrKeySelector)) {
			return
		}
		NoError(t, err)
		keys := []string{*e.Task(t, got.TaskID).ActiveKey}
		if predictable {
			if declareLater && got.TaskID != first.TaskID || !declareLater && keys[0] != escaped {
				t.Fatalf("%q with %q gives %s with the key %q, want %q", template, values, got.Disposition, keys[0], escaped)
			}
			keys = []string{plain, escaped}
		}
		for _, key := range keys {
			if Value[bool](t, e.Pool, "select pgqueue._escapings($1, $2, 200000) is null and strpos($3, $2) = 0", template, key, escaped) {
				continue // it has too many separators
			}
			found, err := gen.PendingHolder(t.Context(), e.Pool, gen.PendingHolderParams{TaskName: "ship", ActiveKey: key, Namespace: &e.NS})
			if err != nil || len(found) != 1 || *found[0].TaskID != got.TaskID {
				t.Errorf("%q with %q: the key %q finds %s, %v", template, values, key, Show(found), err)
			}
		}
	})
}
