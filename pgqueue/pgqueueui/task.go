package pgqueueui

import (
	"bytes"
	"context"
	"encoding/json"
	"net/http"
	"slices"

	"github.com/pgqueue/pgqueue/internal/children"
	"github.com/pgqueue/pgqueue/internal/limits"
	"github.com/pgqueue/pgqueue/internal/parse"
	"github.com/pgqueue/pgqueue/internal/waits"
	"github.com/pgqueue/pgqueue/pgqueue"
	"github.com/pgqueue/pgqueue/pgqueue/pgqueueui/group"
	"github.com/pgqueue/pgqueue/pgqueue/pgqueueui/resource"
)

// clipped is how much of a document a task's page shows.
const clipped = 20_000

// taskData is all of one task.
type taskData struct {
	*pgqueue.TaskInfo
	obstacles

	Events []event
	Key    *pgqueue.KeyExplanation
	// Reasons are all that a READY task waits for.
	Reasons      []waits.Reason
	SupersededBy *pgqueue.TaskID
	FairnessKey  string
	Failure      pgqueue.FailureLink
	Sequence     *sequence
	Expiry       pgqueue.Expiry
	// KeptBack is the resource key that the task waits for.
	KeptBack *resource.Key
	// Group has the tasks that this one waits for, or has waited for.
	Group     group.Group
	Children  []children.Step
	Graph     graph
	Documents []document
	Actions   []action
	Audit     []pgqueue.TaskAction
	Parents   []pgqueue.Dependency
	Copies    []pgqueue.CopyLink
	// FailedName is the type of the task whose failure this one handles, unless that was pruned.
	FailedName string
	Done       string
	// Beside is a newer task that holds the key of one that was retried.
	Beside *pgqueue.TaskID
}

// sequence is a task's place in its sequence. If Ahead is set, a link to the first task completes the text.
type sequence struct {
	*pgqueue.SequenceExplanation

	Text  string
	Ahead bool
}

// document is JSON that belongs to a task.
type document struct {
	Name string
	Text string
	// Size is set when the text was cut off.
	Size int
}

// Pending tells whether there is more to come.
func (d taskData) Pending() bool { return d.Status == pgqueue.Ready || d.Status == pgqueue.Running }

// HoldsKey tells whether an enqueue with the task's key would get this task.
func (d taskData) HoldsKey() bool { return d.Key != nil && d.Key.Held && *d.Key.TaskID == d.ID }

func (s *Handler) task(r *http.Request) (view, error) {
	id, err := taskID(r.PathValue("id"))
	if err != nil {
		return view{}, err
	}
	info, err := s.client.Task(r.Context(), id)
	if err != nil {
		return view{}, err
	}
	blocking, err := limits.Blocking(r.Context(), s.client, info)
	if err != nil {
		return view{}, err
	}
	if blocking != nil {
		info.WaitsFor = waits.ForKey(blocking.Key)
	}
	attempts, err := s.client.Attempts(r.Context(), id)
	if err != nil {
		return view{}, err
	}
	data := taskData{TaskInfo: info}
	explained, err := s.client.ExplainTask(r.Context(), id)
	if err != nil {
		return view{}, err
	}
	data.SupersededBy, data.FairnessKey = explained.SupersededBy, explained.FairnessKey
	if info.Status == pgqueue.Ready {
		data.Reasons = waits.ParseAll(explained.WaitsFor)
	}
	links, err := s.client.FailureLinks(r.Context(), []pgqueue.TaskID{id})
	if err != nil {
		return view{}, err
	}
	if len(links) > 0 {
		data.Failure = links[0]
	}
	if data.Expiry, err = s.client.Expiry(r.Context(), id); err != nil {
		return view{}, err
	}
	steps, err := s.client.StepsWithErrors(r.Context(), id)
	if err != nil {
		return view{}, err
	}
	if info.WaitsFor == nil && len(data.Reasons) > 0 { // task_view omits sleeps and signals
		info.WaitsFor = &explained.WaitsFor[0]
	}
	data.Events, data.KeptBack = story(info, attempts, steps, data.Expiry), blocking
	if err := s.addSequence(r.Context(), &data); err != nil {
		return view{}, err
	}
	data.Actions = data.offered(steps)
	if data.obstacles, err = s.obstacles(r.Context(), &data); err != nil {
		return view{}, err
	}
	if data.Audit, err = s.client.TaskActions(r.Context(), id); err != nil {
		return view{}, err
	}
	connected, err := s.client.Dependencies(r.Context(), id)
	if err != nil {
		return view{}, err
	}
	data.Graph = layOut(connected)
	if err := s.addRelatives(r.Context(), &data, connected); err != nil {
		return view{}, err
	}
	if data.Group, err = group.Read(r.Context(), s.client, id); err != nil {
		return view{}, err
	}
	if data.Children, err = children.Read(r.Context(), s.client, id); err != nil {
		return view{}, err
	}
	if info.ActiveKey != nil {
		keys, err := s.client.ExplainKey(r.Context(), info.Name, *info.ActiveKey, "")
		if err != nil {
			return view{}, err
		}
		data.Key = &keys[0]
	}
	for _, d := range documents(info) {
		if d.text != nil {
			data.Documents = append(data.Documents, clip(d.name, d.text))
		}
	}
	if done, err := actionNamed(r.URL.Query().Get("done")); err == nil {
		data.Done = done.Done
	}
	if beside, err := parse.ID(r.URL.Query().Get("beside")); err == nil {
		data.Beside = &beside
	}
	return view{template: "task", title: info.Name, data: data}, nil
}

// addSequence adds the task's place in its sequence.
func (s *Handler) addSequence(ctx context.Context, data *taskData) error {
	explained, err := s.client.ExplainSequence(ctx, data.ID)
	if explained == nil {
		return err
	}
	text, ahead := waits.Place(explained)
	data.Sequence = &sequence{explained, text, ahead}
	return nil
}

// addRelatives adds the task's parents, the task whose failure it handles, and its original and copies.
func (s *Handler) addRelatives(ctx context.Context, data *taskData, connected []pgqueue.Dependency) (err error) {
	for _, other := range connected {
		if !slices.Contains(other.Members, data.ID) {
			continue
		}
		spawned, err := s.client.Children(ctx, other.TaskID)
		if err != nil {
			return err
		}
		for _, child := range spawned {
			if child.TaskID == data.ID {
				data.Parents = append(data.Parents, other)
				break
			}
		}
	}
	if id := data.Failure.FailedTaskID; id != nil {
		failed, err := s.client.ListTasks(ctx, []pgqueue.TaskID{*id})
		if err != nil {
			return err
		}
		if len(failed) > 0 {
			data.FailedName = failed[0].Name
		}
	}
	data.Copies, err = s.client.Copies(ctx, data.ID)
	return err
}

// outlook is the status whose color a group's progress bar has: FAILED once any member has ended without success.
func outlook(g group.Group) pgqueue.TaskStatus {
	if first := g.Unsuccessful(1); len(first) > 0 && first[0].Status != pgqueue.Ready && first[0].Status != pgqueue.Running {
		return pgqueue.Failed
	}
	return pgqueue.Successful
}

type namedText struct {
	name string
	text json.RawMessage
}

func documents(info *pgqueue.TaskInfo) []namedText {
	return []namedText{
		{"payload", info.Payload}, {"result", info.Result}, {"progress", info.Progress}, {"metadata", info.Metadata}, {"policy", info.Policy},
	}
}

// clip lays out a document, or its beginning.
func clip(name string, text json.RawMessage) document {
	if len(text) > clipped {
		return document{name, string(bytes.ToValidUTF8(text[:clipped], nil)), len(text)}
	}
	return document{Name: name, Text: indented(text)}
}

// indented lays out JSON, unless it is too long to read.
func indented(text json.RawMessage) string {
	var laid bytes.Buffer
	if len(text) > clipped || json.Indent(&laid, text, "", "  ") != nil {
		return string(text)
	}
	return laid.String()
}

// document sends one of a task's documents in full.
func (s *Handler) document(w http.ResponseWriter, r *http.Request) {
	id, err := taskID(r.PathValue("id"))
	if err != nil {
		s.fail(w, r, err)
		return
	}
	info, err := s.client.Task(r.Context(), id)
	if err != nil {
		s.fail(w, r, err)
		return
	}
	for _, d := range documents(info) {
		if d.name == r.PathValue("document") && d.text != nil {
			w.Header().Set("Content-Type", "application/json")
			_, _ = w.Write(reveal(d.text)) // a write error means that the browser has disconnected
			return
		}
	}
	s.fail(w, r, failure{http.StatusNotFound, "The task has no such document."})
}
