package operate_test

import (
	"encoding/binary"
	"fmt"
	"regexp"
	"strings"
	"testing"
	"unicode/utf16"

	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
	"github.com/pgqueue/pgqueue/internal/slow"
)

func windowsText(text string) string {
	var encoded []byte
	for _, unit := range utf16.Encode([]rune("\ufeff" + strings.ReplaceAll(text, "\n", "\r\n"))) {
		encoded = binary.LittleEndian.AppendUint16(encoded, unit)
	}
	return string(encoded)
}

// cliFileForms checks that enqueue --ndjson accepts variants of its input, such as a JSON array, UTF-16 or SQL parameter names. Each
// variant must create the same tasks as the canonical input, which is in the constant named "clean".
func cliFileForms(t *testing.T, bin string) {
	slow.Long(t)
	s, e := NewCLIEnv(t, bin)
	const (
		a     = `{"task":"a","payload":"é😀","delay":"10m","priority":5,"max_attempts":100,"active_key":"42","latest":true,"resource_keys":["7","x,y"]}`
		b     = `{"task":"b","run_after":"2090-01-31T09:00:00Z","window_key":"12345678901234567890","window":"1d"}`
		clean = a + "\n" + b + "\n"
	)
	stored := func(namespace string) string {
		return Value[string](t, e.Pool, `select coalesce(string_agg(concat_ws(' ', name, queue, payload, priority, max_attempts, active_key, resource_keys,
			case name when 'a' then round(extract(epoch from run_after - created_at) / 60) else extract(epoch from run_after) end::bigint), '; ' order by name), '')
			from pgqueue.task_view where namespace = $1`, namespace)
	}
	const want = `a default "é😀" 5 100 42 {7,"x,y"} 10; b default null 0 10 3789536400`
	with := func(pairs ...string) string { return strings.NewReplacer(pairs...).Replace(clean) }
	for name, file := range map[string]string{
		"clean":     clean,
		"array":     "[\n" + a + ",\n" + b + "\n]\n",
		"utf16":     windowsText(clean),
		"sql-names": with(`"task"`, `"task_name"`, `"window"`, `"window_length"`, `"latest":true`, `"on_duplicate":"LATEST"`),
		"psql":      with("10m", "10 minutes", "31T09:00:00Z", "31 09:00:00+00", "1d", "24:00:00", "true", `"t"`),
		"numbers":   with(":5,", `:" 5",`, ":100,", ":1.0e2,", `"42"`, "42", `"7"`, "7", `"12345678901234567890"`, "12345678901234567890"),
	} {
		s.Run(t, file, "enqueue", "--ndjson", "-", "--namespace", name)
		if got := stored(name); got != want {
			t.Errorf("%s gives\n%s, want\n%s", name, got, want)
		}
		// Enqueue the canonical input into the same namespace. Its two requests must be duplicates of the tasks that the variant created:
		// the first by its active key, and the second by its window key.
		if got := Lines(s.Run(t, clean, "enqueue", "--ndjson", "-", "--namespace", name)); got[0][0] != "REPLACED" || got[1][0] != "REUSED" || len(got[1]) != 4 {
			t.Errorf("the clean form after %s prints %q", name, got)
		}
	}
	if out := s.Run(t, `{"task_name":"a","active_key":42,"on_duplicate":"latest"}`, "enqueue", "--ndjson", "-", "--namespace", "clean"); !strings.HasPrefix(out, "REPLACED") {
		t.Errorf("on_duplicate prints %q, want REPLACED", out)
	}
	s.Run(t, windowsText(`"é😀"`), "enqueue", "a", "--namespace", "flags", "--payload", "-", "--delay", "10 Minutes", "--priority", "+5",
		"--max-attempts", "100.0", "--active-key", "42", "--resource-key", "7", "--resource-key", "x,y")
	if got := stored("flags"); !strings.HasPrefix(want, got+";") {
		t.Errorf("flags give %s", got)
	}

	s.Fails(t, 1, "[\n"+a+",\n"+b+",\n]", "line 3: trailing comma before ]; nothing was enqueued", "enqueue", "--ndjson", "-")
	s.Fails(t, 1, a+",\n"+b, "line 1: trailing comma", "enqueue", "--ndjson", "-")
	out := s.Fails(t, 1, `[{"task":"a","task_name":"b"},{"active_key":1e21},{"after":[1]},{"on_duplicate":"BY_PAYLOAD"}]`, "4 items tried", "enqueue", "t", "--ndjson", "-")
	if !regexp.MustCompile(`item 1: duplicate field.*\n.*item 2: .*rounded.*\n.*item 3: .*enqueue_many.*\n.*item 4: on_duplicate`).MatchString(out) {
		t.Errorf("bad items print:\n%s", out)
	}
	if got := stored("default"); got != "" {
		t.Errorf("bad files enqueued %s", got)
	}
}

// cliPasteValues checks that the times, durations and IDs that one command prints are accepted as arguments by another. The receiving
// command runs in UTC, even if the value was printed in another time zone.
func cliPasteValues(t *testing.T, bin string) {
	slow.Long(t)
	s, e := NewCLIEnv(t, bin)
	in := func(zone string) CLIEnv {
		return CLIEnv{Bin: bin, Environ: append(s.Environ[:len(s.Environ):len(s.Environ)], "TZ="+zone)}
	}
	find := func(pattern, text string) []string {
		m := regexp.MustCompile(pattern).FindStringSubmatch(text)
		if m == nil {
			t.Fatalf("no %s in:\n%s", pattern, text)
		}
		return m
	}
	id := createdID(t, s, "t", "--run-after", "2090-07-01T09:00:00.123Z")
	want := task(t, s, id).RunAfter
	for zone, pastedID := range map[string]string{"Europe/Berlin": " " + id + "\n", "Asia/Shanghai": " " + id[28:] + " ", "Asia/Kathmandu": strings.ToUpper(id)} {
		out := in(zone).Run(t, "", "task", pastedID)
		due, created := find(`due (.* \(in (.*)\))`, out), find(`created +(.*)`, out)[1]
		if got := task(t, s, createdID(t, in("UTC"), "copy", "--run-after", due[1])).RunAfter; !got.Equal(want) {
			t.Errorf("%q reads back as %v, want %v", due[1], got, want)
		}
		find(id, in("UTC").Run(t, "", "tasks", "--since", created, "--before", due[1]))
		find(id, s.Run(t, "", "tasks", "--since", due[2]+" ago"))
	}

	Exec(t, e.Pool, `select pgqueue.declare_schedule('s', '{"task_name": "t"}', every => '26:00:01.5'), pgqueue.declare_schedule('w', '{"task_name": "t"}', '*/90 * * * *')`)
	find(`warning +The step`, s.Run(t, "", "schedules", "w"))
	every := find(`every (.*)`, s.Run(t, "", "schedules", "s"))[1]
	timed := createdID(t, s, "t", "--timeout", every)
	find(`policy +timeout 26h0m1\.5s`, s.Run(t, "", "task", timed))
	find(`"timeout\w*": ?93601500`, s.Run(t, "", "task", timed, "--json"))
	if !Value[bool](t, e.Pool, "select extract(epoch from pgqueue.next_tick($1, after => 'epoch')) = 93601.5", "@every "+every) {
		t.Errorf("@every %s is another interval", every)
	}
}

// cliPasteRemedies checks that the fixes that doctor suggests are quoted correctly. It uses names with special characters, runs each
// suggested command in a shell or as SQL, and checks that the command affects the intended queue or schedule.
func cliPasteRemedies(t *testing.T, bin string) {
	slow.Long(t)
	s, e := NewCLIEnv(t, bin)
	shell := CLIEnv{Bin: "sh", Environ: s.Environ}
	for namespace, names := range map[string][]string{
		"default": {"-x", "o'clock", "a `quoted`  name that is long enough to be wrapped, with one more ` in it"},
		"-n":      {"--help", "$HOME \"a\"", "right\u200fto\\left"},
	} {
		for _, name := range names {
			Exec(t, e.Pool, `select pgqueue.enqueue('t', queue => $2, namespace => $1), pgqueue.pause_queue($2, namespace => $1),
				pgqueue.declare_schedule($2, '{"task_name": "t"}', '@daily', namespace => $1)`, namespace, name)
		}
		Exec(t, e.Pool, "update pgqueue.schedule set next_at = '2020-01-01Z', error = 'rejected', errors = 1 where namespace = $1", namespace)
		out := s.Fails(t, 1, "", "", "doctor", "--namespace", namespace)
		remedies := regexp.MustCompile("`((?:select )?pgqueue.*(?:resume|schedule).*)`").FindAllStringSubmatch(out, -1)
		if len(remedies) != 2*len(names) {
			t.Fatalf("%d remedies in:\n%s", len(remedies), out)
		}
		for _, m := range remedies {
			if arguments, ok := strings.CutPrefix(m[1], "pgqueue "); ok {
				shell.Run(t, "", "-c", fmt.Sprintf(`"$0" %s`, arguments), bin)
			} else {
				Exec(t, e.Pool, m[1])
			}
		}
		if left := Value[int](t, e.Pool, `select count(*) from pgqueue.diagnose(namespace => $1) where remedy ~ 'resume_queue|end_schedule'`, namespace); left > 0 {
			t.Errorf("%d findings remain after the remedies of:\n%s", left, out)
		}
	}
}
