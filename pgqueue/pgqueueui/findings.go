package pgqueueui

import (
	"cmp"
	"context"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"github.com/pgqueue/pgqueue/internal/parse"
	"github.com/pgqueue/pgqueue/pgqueue"
)

// finding is a result of Client.Diagnose, with a button (an offer) for each action that its remedy suggests.
type finding struct {
	pgqueue.Finding

	Offers []link
	// Task and Resource are what the remedy is about, if it names a task or a resource key.
	Task, Resource string
}

// callOrLiteral matches, in a remedy's SQL, either the start of a function call or one argument: true, or a string that format() has quoted
// with %L. Its groups are the function's name, the argument's name, the string's E prefix and the string's contents.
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

// actionsOfFunction maps the SQL functions in remedies to the web UI's actions. The function cancel maps to two, because the Cancel action
// is only for running tasks, and Discard is for waiting ones.
var actionsOfFunction = map[string][]string{
	"retry": {"retry"}, "discard": {"discard"}, "cancel": {"cancel", "discard"}, "change_tasks": {"change"},
}

// withOffers returns the cached findings with their buttons. Each button leads to a preview, which reads the current state. Findings about
// a pause that has since ended are dropped.
func withOffers(cached []pgqueue.Finding, paused pauses) (current []finding) {
	for _, found := range cached {
		f := finding{Finding: found}
		if f.addOffers(paused) {
			current = append(current, f)
		}
	}
	return current
}

// dropStaleOffers removes the buttons that do not apply to a finding's task in its current state, which may be newer than the finding.
func (s *Handler) dropStaleOffers(ctx context.Context, all []finding) error {
	for i, f := range all {
		all[i].Offers = nil
		for _, offered := range f.Offers {
			if offered.taskAction != "" {
				if eligible, err := s.eligible(ctx, offered.taskAction, f.Task); err != nil {
					return err
				} else if !eligible {
					continue
				}
			}
			all[i].Offers = append(all[i].Offers, offered)
		}
	}
	return nil
}

// eligible reports whether the preview of an action would accept a task.
func (s *Handler) eligible(ctx context.Context, actionName, task string) (bool, error) {
	what, ids, err := selected(url.Values{"do": {actionName}, "id": {task}})
	if err != nil {
		return false, err
	}
	_, found, err := s.dryRun(ctx, what, ids)
	return found.Fit > 0, err
}

// addOffers adds a button for each action that the finding's remedy suggests. It returns false if the finding is obsolete, because its
// remedy resumes something that is no longer paused.
func (f *finding) addOffers(paused pauses) bool {
	var taskName string
	for _, statement := range parse.CodeSpan.FindAllString(text(f.Remedy), -1) {
		calls := parseCalls(statement)
		search := searchIn(calls)
		taskName = cmp.Or(search.Get("name"), taskName)
		for _, call := range calls {
			names := actionsOfFunction[call.function]
			if _, forced := call.named["force"]; forced {
				names = []string{"force"}
			}
			for _, name := range names {
				f.offerAction(name, call.argument("task_id", 0), search)
			}
			switch t := targetOf(call); call.function {
			case "pause_tasks":
				if !slices.Contains(paused, t) {
					f.offer(link{Label: "Pause", URL: t.URL("pause")})
				}
			case "resume_queue", "resume_tasks":
				if !slices.Contains(paused, t) {
					return false
				}
				f.offer(link{Label: "Resume", URL: t.URL("resume")})
			case "close_scope", "declare_scope":
				f.Resource = call.argument("key", 0)
			}
		}
	}
	// A remedy mentions copy_task without a complete call, because it cannot know the right payload. So the loop above does not find it.
	if strings.Contains(text(f.Remedy), "copy_task") && taskName != "" {
		f.offerAction("copy", "", url.Values{"name": {taskName}})
	} else if strings.Contains(text(f.Remedy), "copy_task") {
		f.offerAction("copy", f.Task, nil)
	}
	return true
}

// searchIn returns the filter of a statement's call to find_tasks, or nil.
func searchIn(calls []remedyCall) url.Values {
	for _, call := range calls {
		if call.function == "find_tasks" {
			return searchOf(url.Values{
				"status": strings.Split(strings.Trim(call.argument("statuses", 0), "{}"), ","),
				"name":   {call.argument("task_name", 1)}, "queue": {call.argument("queue", 2)},
			})
		}
	}
	return nil
}

func targetOf(call remedyCall) target {
	if call.function == "resume_queue" {
		return target{"queue", call.argument("queue", 0)}
	} else if key, found := call.named["fairness_key"]; found {
		return target{"fairness", key}
	}
	return target{"type", call.argument("task_name", 0)}
}

// offerAction adds a button for the named action. It applies to the results of search or, if search is nil, to the task with the ID task.
func (f *finding) offerAction(name, task string, search url.Values) {
	label := actions[slices.IndexFunc(actions, func(a action) bool { return a.Name == name })].Label
	if search != nil {
		search.Set("do", name)
		f.offer(link{Label: label, URL: "sweeps?" + search.Encode()})
	} else if id, err := parse.ID(task); err == nil && cmp.Or(f.Task, id.String()) == id.String() {
		// A button's label does not say which task it is for, so only the first task that the remedy names gets buttons.
		f.Task = id.String()
		f.offer(link{Label: label, URL: "operate?" + url.Values{"do": {name}, "id": {f.Task}}.Encode(), taskAction: name})
	}
}

func (f *finding) offer(offered link) {
	if !slices.Contains(f.Offers, offered) {
		f.Offers = append(f.Offers, offered)
	}
}
