package operate_test

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
	"github.com/pgqueue/pgqueue/internal/ops/bulk"
	"github.com/pgqueue/pgqueue/pgqueue"
)

func (m *incident) patch() []byte { return fmt.Appendf(nil, `{"corrected": %d}`, m.now.Unix()) }

// edit corrects payloads in place. Unless it also retries the tasks, nothing else about any task may change.
func (m *incident) edit() {
	retry := m.chance(50)
	plan, _ := m.plan(fmt.Sprint("edit, retry ", retry), bulk.Edit(pgqueue.PayloadEdit{Patch: m.patch()}, retry))
	failed := m.where(func(task *incidentTask) bool {
		return task.Status == pgqueue.Failed || task.Status == pgqueue.Lost || task.Halts
	})
	effect := m.apply(plan)
	if retry {
		// The action retries a DISCARDED task only if it halts. Another that runs again is a consequence, even if it was selected.
		effect.changed = slices.DeleteFunc(effect.changed, func(r bulk.Result) bool { return !slices.Contains(failed, m.byID[r.ID]) })
		m.checkConsequences(effect)
	} else if m.checkPreview(effect); len(effect.changes) > 0 {
		m.t.Fatalf("edit: it has affected %v", effect.changes[0].task)
	}
}

// replace replaces tasks by corrected copies.
func (m *incident) replace() {
	options := pgqueue.CopyOptions{Patch: m.patch(), DiscardOriginal: true}
	plan, selected := m.plan("replace", bulk.Copy(options))
	positioned := m.where((*incidentTask).unresolved)
	effect := m.apply(plan)
	for _, r := range effect.changed {
		original, copied := m.byID[r.ID], m.byID[*r.CopyID]
		if original.copies++; original.copies > 1 {
			effect.secondCopies++
		}
		original.successors, copied.expiry = append(original.successors, copied), original.expiry
		if !slices.Contains(positioned, original) {
			continue
		}
		copied.behind, original.behind = original.behind, nil
		for _, other := range m.tasks {
			if i := slices.Index(other.behind, original); i >= 0 {
				other.behind[i] = copied
			}
		}
	}
	// The tasks are replaced one by one. So a child may have moved ahead for a parent that was still waiting, although its copy does not.
	for _, r := range effect.changed {
		m.byID[*r.CopyID].children = m.byID[r.ID].children
	}
	m.allowMoves(nil)
	for _, r := range effect.changed {
		m.byID[*r.CopyID].children = nil
	}
	m.checkUnnoticed(selected, effect)
	m.checkPreview(effect)
}

// checkUnnoticed checks that a replacement, whose copies continue the work, has not acted like a failure.
func (m *incident) checkUnnoticed(selected []*incidentTask, effect repairEffect) {
	for _, c := range effect.changes {
		switch task := c.task; {
		case slices.Contains(selected, task):
		case task.Name == "undo":
			needed := slices.ContainsFunc(selected, func(s *incidentTask) bool { return s.Job == task.Job && (s.starts > 0 || s.Name == "undo") })
			if c.before.Status == "" && !needed {
				m.t.Fatalf("copy: %v compensates for a task that never started", task)
			}
		case c.before.pending() && !task.pending(), c.before.blocked() && !task.blocked():
			m.t.Fatalf("copy: it has ended or released %v", task)
		}
	}
}

// export checks that the export of a pending task keeps its expiry, and that of a follower still replaces its predecessor's.
func (m *incident) export() {
	for _, task := range m.where((*incidentTask).pending) {
		request := Value[[]byte](m.t, m.Pool, "select request from pgqueue.export_tasks(array[$2::uuid], $1)", m.NS, task.ID)
		var exported struct {
			ExpiresAt   time.Time `json:"expires_at"`
			OnDuplicate string    `json:"on_duplicate"`
		}
		NoError(m.t, json.Unmarshal(request, &exported))
		if !task.expiry.IsZero() && !exported.ExpiresAt.Equal(task.expiry) {
			m.t.Fatalf("export: %v loses its expiry: %s", task, request)
		}
		if strings.HasPrefix(task.WaitsFor, "task") && task.job.item["on_duplicate"] != nil && exported.OnDuplicate != "LATEST" {
			m.t.Fatalf("export: %v loses LATEST: %s", task, request)
		}
	}
}
