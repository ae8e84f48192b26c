package pgqueueui

import (
	"net/url"
	"regexp"
	"slices"
	"strings"

	"github.com/pgqueue/pgqueue/internal/parse"
	"github.com/pgqueue/pgqueue/pgqueue"
)

// finding is a finding of doctor, with a button for each action that its remedy suggests.
type finding struct {
	pgqueue.Finding

	Offers []link
	// Task and Resource are what the remedy is about, if it names a task or a resource key.
	Task, Resource string
}

// callOrLiteral matches the start of a call in a remedy, or an argument that format() has quoted with %L.
var callOrLiteral = regexp.MustCompile(`pgqueue\.(\w+)\(|(?:(\w+) => )?(?:(E?)'((?:[^']|'')*)'|true\b)`)

// remedyCall is a SQL function call with its literal arguments.
type remedyCall struct {
	function   string
	positional []string
	named      map[string]string
}

// argument returns the argument that was passed by this name or at this position.
func (c remedyCall) argument(name string, position int) string {
	if value, found := c.named[name]; found || position >= len(c.positional) {
		return value
	}
	return c.positional[position]
}

func parseCalls(statement string) (calls []remedyCall) {
	for _, m := range callOrLiteral.FindAllStringSubmatch(statement, -1) {
		if m[1] != "" {
			calls = append(calls, remedyCall{function: m[1], named: map[string]string{}})
		} else if len(calls) > 0 {
			value := strings.ReplaceAll(m[4], "''", "'")
			if m[3] == "E" {
				value = strings.ReplaceAll(value, `\\`, `\`)
			}
			if last := &calls[len(calls)-1]; m[2] != "" {
				last.named[m[2]] = value
			} else {
				last.positional = append(last.positional, value)
			}
		}
	}
	return calls
}

// actionOfFunction maps the SQL functions in remedies to actions on tasks.
var actionOfFunction = map[string]string{
	"retry": "retry", "run_now": "run", "discard": "discard", "cancel": "cancel", "change_tasks": "change", "copy_task": "copy",
}

// withOffers adds the buttons to cached findings. Each leads to a preview, which reads the current state. Findings about a pause that
// has ended meanwhile are dropped.
func withOffers(cached []pgqueue.Finding, paused pauses) (current []finding) {
	for _, one := range cached {
		f, outdated := finding{Finding: one}, false
		for _, statement := range parse.CodeSpan.FindAllString(text(one.Remedy), -1) {
			var search url.Values
			for _, call := range parseCalls(statement) {
				switch call.function {
				case "find_tasks":
					search = url.Values{"status": strings.Split(strings.Trim(call.argument("statuses", 0), "{}"), ",")}
					search.Set("name", call.argument("task_name", 1))
					search.Set("queue", call.argument("queue", 2))
				case "pause_tasks":
					if t := targetOf(call); !slices.Contains(paused, t) {
						f.offer("Pause", t.URL("pause"))
					}
				case "resume_queue", "resume_tasks":
					outdated = !slices.Contains(paused, targetOf(call))
					f.offer("Resume", targetOf(call).URL("resume"))
				case "close_scope", "declare_scope":
					f.Resource = call.argument("key", 0)
				default:
					f.offerAction(call, search)
				}
			}
		}
		if !outdated {
			current = append(current, f)
		}
	}
	return current
}

func targetOf(call remedyCall) target {
	if call.function == "resume_queue" {
		return target{"queue", call.argument("queue", 0)}
	} else if key, found := call.named["fairness_key"]; found {
		return target{"fairness", key}
	}
	return target{"type", call.argument("task_name", 0)}
}

// offerAction offers a call on one task, or on the results of the search that precedes it in its statement.
func (f *finding) offerAction(call remedyCall, search url.Values) {
	name := actionOfFunction[call.function]
	if _, forced := call.named["force"]; forced {
		name = "force"
	}
	what, err := actionNamed(name)
	if err != nil {
		return // the web UI has no such action
	}
	if search != nil {
		search.Set("do", name)
		f.offer(what.Label, "sweeps?"+search.Encode())
	} else if id, err := parse.ID(call.argument("task_id", 0)); err == nil && (f.Task == "" || f.Task == id.String()) {
		// Buttons do not name their task, so they are all for the same one.
		f.Task = id.String()
		f.offer(what.Label, "operate?"+url.Values{"do": {name}, "id": {f.Task}}.Encode())
	}
}

func (f *finding) offer(label, address string) {
	if offered := (link{Label: label, URL: address}); !slices.Contains(f.Offers, offered) {
		f.Offers = append(f.Offers, offered)
	}
}
