package model_test

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"
)

type window struct {
	task    *task
	request string
	ends    time.Time
}

// resolve returns a copy of an enqueue request with the values that the database would add: the defaults and keys declared for the task's
// type (D1), or the active key derived for a unique enqueue (A8).
func (m *model) resolve(item args) args {
	r := maps.Clone(item)
	switch name := r["task_name"]; {
	case name == declaredType:
		keys := append([]string{declaredKey}, arg[[]string](r, "resource_keys")...)
		r["resource_keys"], r["priority"] = slices.Compact(keys), argOr(r, "priority", 1)
		r["active_key"], r["on_duplicate"] = arg[payload](r, "payload").K, "LATEST"
		if m.sequences.declared {
			r["sequence_key"] = argOr(r, "sequence_key", declaredSequence+arg[payload](r, "payload").K)
		}
	case name == adoptedType && m.adopting:
		r["active_key"] = arg[payload](r, "payload").K
	case r.has("unique") && !r.has("window_key"):
		r["active_key"] = argOr(r, "queue", "default") + text(r["payload"])
	}
	return r
}

// fingerprint encodes the fields that are compared when a window key is reused (W5). Equal requests have equal fingerprints.
func fingerprint(r args) string {
	return text([]any{
		r["payload"], r["queue"], r["priority"], r["run_after"], r["delay"], r["active_key"], r["resource_keys"], r["metadata"], r["fairness_key"],
		r["sequence_key"],
	})
}

func reportsErrors(c *call) bool {
	return strings.HasPrefix(c.function, "try_") || arg[bool](c.args, "continue_on_conflict")
}

// trial returns a scratch model with copies of m's pending tasks, active keys and window keys, so that an enqueue can be simulated without
// changing m.
func (m *model) trial() *model {
	trial := newModel(counts{}, nil)
	trial.now, trial.windows, trial.sequences.lastPosition = m.now, maps.Clone(m.windows), m.sequences.lastPosition
	for _, t := range m.where((*task).pending) {
		copied := new(*t)
		if trial.tasks = append(trial.tasks, copied); m.holders[t.activeKey()] == t {
			trial.holders[t.activeKey()] = copied
		}
	}
	return trial
}

// enqueueRejections returns the SQLSTATEs with which the enqueue call c may fail, or nil if it must succeed. It simulates the items on a
// scratch model, because a rejected batch must change nothing (B2).
func (m *model) enqueueRejections(c *call) (codes []string) {
	if g := m.byID[arg[string](c.args, "group_id")]; g != nil && !g.joinable() && !strings.HasPrefix(c.function, "try_") {
		codes = append(codes, "PQ009")
	}
	if m.joinsFromBehind(c) && !strings.HasPrefix(c.function, "try_") {
		codes = append(codes, "22023")
	}
	trial, rejected := m.trial(), map[int]bool{}
	for i, item := range c.items {
		t, want := trial.admit(m.resolve(item), text(i))
		if t != nil && t.successor().id == c.args["task_id"] { // spawn_children would make the parent task its own child
			codes = append(codes, "22023")
		}
		if rejected[i+1] = want.ErrorCode != ""; rejected[i+1] && !reportsErrors(c) {
			return append(codes, want.ErrorCode)
		}
		if slices.ContainsFunc(arg[[]int](item, "after"), func(earlier int) bool { return rejected[earlier] }) {
			return append(codes, "22023")
		}
	}
	return codes
}

// enqueue applies the items one after another (B1), and returns their tasks.
func (m *model) enqueue(c *call, receipts []receipt) []member {
	same("B1 number of receipts", c.function, len(receipts), len(c.items))
	joins := m.byID[arg[string](c.args, "group_id")]
	if joins != nil && !joins.joinable() {
		same("G3 join after the seal", joins.id, receipts[0].ErrorCode, "PQ009")
		return nil
	}
	if m.joinsFromBehind(c) {
		same("Z8 join from behind the group's task", joins.id, receipts[0].ErrorCode, "22023")
		return nil
	}
	members := make([]member, len(c.items))
	for i, item := range c.items {
		t, want := m.admit(m.resolve(item), receipts[i].TaskID)
		same("receipt", c.function, receipts[i], want)
		m.reached.add("enqueue: " + strings.TrimSpace(want.ErrorCode+want.Disposition+" "+want.Match))
		for _, earlier := range arg[[]int](item, "after") {
			members[earlier-1].joined = true // mark the earlier task as a group member even if this item is REUSED or rejected and so will not wait for it
		}
		if t == nil {
			continue
		}
		members[i] = member{t.successor(), want.Disposition == "REUSED", t.deleted}
		if want.Disposition != "REUSED" && (item.has("after") || c.function == "open_group") {
			m.reached.when(t.follows != nil, "follower with a group")
			m.reached.when(want.Disposition == "REPLACED", "REPLACED task gains a group")
			t.await(c.function == "open_group", argOr(item, "needs_success", item.has("after")))
			for _, earlier := range slices.Sorted(slices.Values(arg[[]int](item, "after"))) {
				t.join(members[earlier-1])
			}
		}
		if joins != nil {
			joins.join(members[i])
		}
	}
	return members
}

// admit applies one enqueue request according to the rules for window keys and active keys (C1 to C4). It returns the task, or nil if the
// request is rejected, and the expected receipt. newID is the ID to use if a task is created.
func (m *model) admit(r args, newID string) (*task, receipt) {
	name := arg[string](r, "task_name")
	holder := m.holders[scoped{name, arg[string](r, "active_key")}]
	windowKey := scoped{name, arg[string](r, "window_key")}
	if w, ok := m.windows[windowKey]; ok && w.ends.After(m.now) {
		switch {
		case w.request != fingerprint(r) && !r.has("window_key_only"):
			return nil, receipt{ErrorCode: "PQ001"}
		// The window's task is returned if no task holds the active key. If a different task holds it, the request is normally rejected
		// with PQ002 below, but not if it uses LATEST (F6) or window_key_only (W10).
		case holder == nil || holder.id != w.task.id && (r.has("on_duplicate") || r.has("window_key_only")):
			return w.task, receipt{Disposition: "REUSED", TaskID: w.task.id, Match: "WINDOW"}
		case holder.id == w.task.id:
			return w.task, receipt{Disposition: "REUSED", TaskID: w.task.id, Match: "BOTH"}
		}
		return nil, receipt{ErrorCode: "PQ002"}
	}
	t, want := holder, receipt{Disposition: "REUSED", Match: "ACTIVE"}
	switch latest := r.has("on_duplicate"); {
	case holder == nil || latest && holder.status == running:
		t, want = m.create(r, newID), receipt{Disposition: "CREATED"}
		t.follows = holder
		m.reached.when(holder != nil, "follower")
		if holder == nil {
			m.followExpired(t)
		}
		m.setExpiry(t, r)
	case latest:
		want.Disposition = "REPLACED"
		m.replace(t, r)
		m.setExpiry(t, r)
	}
	if windowKey.key != "" {
		m.windows[windowKey] = window{t, fingerprint(r), m.now.Add(arg[time.Duration](r, "window_length"))}
	}
	want.TaskID = t.id
	return t, want
}

func (m *model) create(r args, id string) *task {
	t := &task{
		id: id, name: arg[string](r, "task_name"), queue: "default", status: ready, key: arg[string](r, "active_key"),
		created: m.now, due: argOr(r, "run_after", m.now.Add(arg[time.Duration](r, "delay"))),
	}
	t.take(r)
	t.sequenceKey = arg[string](r, "sequence_key")
	m.enterSequence(t)
	m.tasks, m.byID[id] = append(m.tasks, t), t
	if t.key != "" {
		m.holders[t.activeKey()] = t
	}
	return t
}

// take copies from request r the fields that are set both when a task is created and when it is REPLACED (F2).
func (t *task) take(r args) {
	t.payload, t.metadata, t.resources = arg[payload](r, "payload"), arg[int](r, "metadata"), arg[[]string](r, "resource_keys")
	t.maxAttempts, t.timeout = t.attempt+arg[int](r, "max_attempts"), arg[time.Duration](r, "timeout")
	t.queue, t.priority = argOr(r, "queue", t.queue), argOr(r, "priority", t.priority)
	t.fairnessKey = argOr(r, "fairness_key", t.fairnessKey)
	t.continues, t.latest = r.has("continue_sequence"), r.has("on_duplicate")
}

// replace overwrites the READY task t with request r, which has on_duplicate LATEST (F2), and updates t's due time (F4).
func (m *model) replace(t *task, r args) {
	old := *t
	t.take(r)
	m.startOver(t)
	t.inheritSignals(&old)
	earliest, latest := t.remainingBackoff()
	t.due = argOr(r, "run_after", t.due)
	if r.has("delay") {
		t.due = m.now.Add(arg[time.Duration](r, "delay"))
		if limit := t.created.Add(arg[time.Duration](r, "delay_at_most")); r.has("delay_at_most") && limit.Before(t.due) {
			t.due = limit
		}
	}
	t.postpone(earliest, latest)
}

// passKeys frees each active key whose holder has settled, expired, or been cancelled or deleted (A3, X3). If another pending task has the
// same key, as after a manual retry, that task becomes the holder (L7).
func (m *model) passKeys() {
	for key, holder := range m.holders {
		if m.mayHoldKey(holder) {
			continue
		}
		heirs := m.where(func(t *task) bool { return m.mayHoldKey(t) && t.activeKey() == key })
		if len(heirs) == 0 {
			delete(m.holders, key)
			continue
		}
		m.reached.add("active key passed on")
		m.holders[key] = heirs[0]
		shown := m.seen[heirs[0].id]
		if shown == nil || shown.ActiveKey == "" {
			continue
		}
		// The database answers for the end of the current call, by which time the heirs may have ended too.
		holderID := m.askHolder(scoped{key.name, shown.ActiveKey})
		if chosen := m.byID[holderID]; slices.Contains(heirs, chosen) {
			m.holders[key] = chosen
		} else if holderID == "" && isPending(shown.Status) {
			differ("pending_holder", "the key is shown as free, but %s inherits it", heirs[0].id)
		}
	}
}

// adopt models adopt_pending, which assigns active keys to the pending tasks that were enqueued without one, oldest first (D6).
func (m *model) adopt() {
	keyless := m.where(func(t *task) bool { return m.mayHoldKey(t) && t.name == adoptedType && t.key == "" })
	slices.SortFunc(keyless, func(a, b *task) int { return cmp.Compare(a.id, b.id) })
	for _, t := range keyless {
		key := scoped{t.name, t.payload.K}
		if !slices.ContainsFunc(m.tasks, func(u *task) bool { return u.pending() && u.activeKey() == key }) {
			t.key, m.holders[key] = key.key, t
			m.reached.add("adopted task")
		}
	}
}

func (m *model) where(matches func(*task) bool) (tasks []*task) {
	for _, t := range m.tasks {
		if matches(t) {
			tasks = append(tasks, t)
		}
	}
	return tasks
}
