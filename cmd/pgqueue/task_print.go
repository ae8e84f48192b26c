package main

import (
	"cmp"
	"encoding/json"
	"fmt"
	"strings"
	"time"

	"github.com/mattn/go-runewidth"

	"github.com/pgqueue/pgqueue/internal/envelope"
	"github.com/pgqueue/pgqueue/internal/parse"
	"github.com/pgqueue/pgqueue/internal/waits"
	"github.com/pgqueue/pgqueue/pgqueue"
)

// printField prints a line with a label and a value.
func (a *app) printField(name, format string, args ...any) {
	a.printf("%-13s %s\n", name, indent(printable(fmt.Sprintf(format, args...)), fieldColumn))
}

// printWrappedField is like printField, but wraps long text on a terminal.
func (a *app) printWrappedField(name, text string) {
	if isTerminal(a.out) {
		text = wrap(printable(text), a.readingWidth()-fieldColumn, 0)
	}
	a.printField(name, "%s", text)
}

// wrapAt removes or escapes the terminal control sequences in text (see printable). If the output is a terminal, it also wraps each line
// that would be too long when printed starting at the given column. It does not indent the lines.
func (a *app) wrapAt(text string, column int) string {
	lines := strings.Split(printable(text), "\n")
	width := a.readingWidth() - column
	for i, line := range lines {
		if isTerminal(a.out) && runewidth.StringWidth(line) > width {
			lines[i] = wrap(line, width, 0)
		}
	}
	return strings.Join(lines, "\n")
}

// fieldColumn is the column at which printField starts a value.
const fieldColumn = 14

// printTask prints a task as text. reasons describe what it waits for.
func (a *app) printTask(t taskOut, reasons []string) {
	line := a.printField
	document := func(name string, text json.RawMessage) {
		if text != nil {
			line(name, "%s", pretty(text))
		}
	}
	line("id", "%s", t.ID)
	line("task", "%s", t.Name)
	line("queue", "%s", t.Queue)
	if t.Namespace != "default" {
		line("namespace", "%s", t.Namespace)
	}
	a.printStatus(t, reasons)
	worker, policy := envelope.SplitPolicy(t.Policy)
	if worker != "" {
		a.printWrappedField("needs", worker)
	}
	if t.SupersededBy != nil {
		a.printWrappedField(successorLabel(t), t.SupersededBy.String()+". A retry would run this task's old payload.")
	}
	for _, id := range t.ParentIDs {
		line("parent", "%s", id)
	}
	a.printFailureLinks(t)
	a.printCopies(t)
	line("attempts", "%d of %d", t.Attempt, t.MaxAttempts)
	if t.Priority != 0 {
		line("priority", "%d", t.Priority)
	}
	if t.FairnessKey != nil {
		line("fairness key", "%s", *t.FairnessKey)
	}
	a.printSequence(t.Sequence)
	if t.ActiveKey != nil {
		line("active key", "%s, %s", *t.ActiveKey, describeHolder(t))
	}
	for _, w := range t.Windows {
		line("window key", "%s, for this task until %s", w.WindowKey, formatTime(w.ExpiresAt))
	}
	a.printTimes(t)
	if len(t.ResourceKeys) > 0 {
		line("resources", "%s", strings.Join(t.ResourceKeys, ", "))
	}
	document("payload", t.Payload)
	document("metadata", t.Metadata)
	if policy != nil {
		a.printWrappedField("policy", describeFields(policy, policyValue))
	}
	for _, note := range t.ignoredCosts {
		a.printWrappedField("", note)
	}
	document("progress", t.Progress)
	document("result", t.Result)
	a.printSteps("steps", t.Steps)
	a.printSteps("failed steps", t.StepErrors)
	a.printChildren(t.childrenByStep)
	label := "actions"
	for _, action := range t.Actions {
		a.printAction(label, action)
		label = ""
	}
	for _, at := range t.Attempts {
		a.printAttempt(at)
	}
}

// printStatus prints a task's status, and a line for each of the reasons why it waits.
func (a *app) printStatus(t taskOut, reasons []string) {
	status := string(t.Status)
	// In two cases the reason is printed on the status line instead of a "waits for" line:
	//   - The task waits only for its group as a whole, not for a particular member.
	//   - The task was discarded because a member of its group did not succeed. reasons is then empty, and t.WaitsFor names the member.
	if first := waits.Parse(t.WaitsFor); len(reasons) == 0 || len(reasons) == 1 && first.OfGroup() && first.Kind != waits.Member {
		status, reasons = taskState(t.Status, t.WaitsFor), nil
	}
	if t.Status == pgqueue.Ready && time.Until(t.RunAfter) > 0 {
		status += ", due " + formatTime(t.RunAfter)
	}
	if t.Expired {
		status = string(t.Status) + ", expired: no attempt could start any more"
	}
	a.printWrappedField("status", status)
	for _, reason := range reasons {
		a.printWrappedField("waits for", reason)
	}
}

// printTimes prints a task's timestamps and, while it runs, its worker and lease.
func (a *app) printTimes(t taskOut) {
	printTime := func(name string, at *time.Time) {
		if at != nil {
			a.printField(name, "%s", formatTime(*at))
		}
	}
	printTime("created", &t.CreatedAt)
	printTime("expiry", t.ExpiresAt)
	printTime("started", t.StartedAt)
	printTime("finished", t.FinishedAt)
	switch t.Status {
	case pgqueue.Discarded:
		printTime("cancelled", t.CancelRequestedAt)
	case pgqueue.Running:
		printTime("to be stopped", t.CancelRequestedAt)
	default:
		printTime("asked to stop", t.CancelRequestedAt)
	}
	if t.Worker != nil && t.Status == pgqueue.Running {
		a.printField("worker", "%s", *t.Worker)
		printTime("lease until", t.LeaseExpiresAt)
	}
}

// policyValue formats the value of one field of a task's policy JSON. A number is a duration in milliseconds or, for expires_at, a Unix
// time in milliseconds.
func policyValue(name string, v json.RawMessage) string {
	var milliseconds int64
	switch {
	case json.Unmarshal(v, &milliseconds) != nil:
		return unquoted(v)
	case name == "expires_at":
		return parse.FormatTime(time.UnixMilli(milliseconds))
	}
	return (time.Duration(milliseconds) * time.Millisecond).String()
}

func (a *app) printSequence(s *sequenceOut) {
	if s == nil {
		return
	}
	position, ahead := waits.Place((*pgqueue.SequenceExplanation)(s))
	if ahead {
		position += " " + s.FirstTaskID.String() + "."
	}
	a.printField("sequence key", "%s", s.SequenceKey)
	a.printWrappedField("sequence", position)
}

// describeHolder describes which task currently holds this task's active key.
func describeHolder(t taskOut) string {
	switch {
	case t.KeyHolderID == nil:
		return "free now"
	case *t.KeyHolderID == t.ID:
		return "held by this task"
	}
	return "held by " + t.KeyHolderID.String() + " now"
}

func (a *app) printAttempt(at attemptOut) {
	a.printf("\nattempt %d    %s %s\n", at.Attempt, at.Outcome, formatTime(at.FinishedAt))
	if at.StartedAt != nil {
		a.printf("  took %s", formatAge(at.FinishedAt.Sub(*at.StartedAt)))
		if at.Worker != nil {
			a.printf(" on %s", printable(*at.Worker))
		}
		a.printf("\n")
	}
	for _, text := range []*string{at.ErrorType, at.Error} {
		if text != nil {
			a.printf("  %s\n", indent(a.wrapAt(*text, 2), 2))
		}
	}
	if at.ErrorTrace != nil {
		a.printf("  %s\n", indent(printable(*at.ErrorTrace), 2))
	}
	if at.Log != "" {
		log := cmp.Or(envelope.Placeholder([]byte(at.Log)), strings.TrimSuffix(at.Log, "\n"))
		a.printf("  log:\n    %s\n", indent(escapeControls(log), 4))
	}
}
