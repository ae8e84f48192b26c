package pgqueue

import (
	"context"
	"encoding/json"
	"time"

	"github.com/pgqueue/pgqueue/gen"
)

// ScheduleOptions say when a schedule enqueues its task: at the times of Cron, or at intervals.
type ScheduleOptions struct {
	// Name is what the schedule is known by in its namespace.
	Name string
	// Cron is an expression such as "0 9 * * mon-fri", in the time zone of a region such as "Europe/Berlin". Zone defaults to UTC.
	Cron, Zone string
	// Every is a second or more, and counts elapsed time from the first declaration, in any Zone.
	Every time.Duration
	// CatchUp is for times that passed while no worker ran. Nil makes up for the latest one, once; else for each that is no older than this.
	CatchUp *time.Duration
}

// Schedule enqueues a task again and again. TaskType.Schedule and Request.Schedule make one, Client.Schedule and Client.Schedules store them.
type Schedule struct {
	options ScheduleOptions
	task    Request
}

// Schedule makes a schedule for tasks with these arguments. A type with an active key skips a time while the task before it waits or runs.
func (t *TaskType[T]) Schedule(o ScheduleOptions, args T, options ...EnqueueOption) Schedule {
	return t.Request(args, options...).Schedule(o)
}

// Schedule makes a schedule for this request.
func (r Request) Schedule(o ScheduleOptions) Schedule { return Schedule{options: o, task: r} }

// item is the schedule's task as JSON. NoWait needs no member, because a scheduled enqueue never waits for a key.
func (s Schedule) item() (json.RawMessage, error) {
	if s.task.GroupID != (TaskID{}) {
		return nil, invalidArgument("schedule %q: GroupID (WithGroup) is set, but a scheduled task cannot join a group", s.options.Name)
	}
	return s.task.itemJSON()
}

// Schedule stores a schedule and returns its next time. Storing the same again changes nothing. It goes on until Client.EndSchedule.
func (c *Client) Schedule(ctx context.Context, s Schedule) (next time.Time, err error) {
	task, err := s.item()
	if err != nil {
		return time.Time{}, err
	}
	return call(ctx, c, func(db gen.DB) (time.Time, error) {
		return gen.DeclareSchedule(ctx, db, gen.DeclareScheduleParams{
			Name: s.options.Name, Task: task, Cron: optional(s.options.Cron), Every: optional(s.options.Every), Zone: optional(s.options.Zone),
			CatchUp: s.options.CatchUp, Namespace: &c.namespace,
		})
	})
}

// Schedules stores all schedules of a program, for its start. Those that the owner has stored before and that are not among them end; the
// schedules of others stay.
func (c *Client) Schedules(ctx context.Context, owner string, all ...Schedule) error {
	items := make([]map[string]any, len(all))
	for i, s := range all {
		task, err := s.item()
		if err != nil {
			return err
		}
		items[i] = map[string]any{"name": s.options.Name, "task": task}
		put(items[i], "cron", s.options.Cron)
		put(items[i], "zone", s.options.Zone)
		put(items[i], "every", intervalText(s.options.Every))
		if s.options.CatchUp != nil {
			items[i]["catch_up"] = interval(*s.options.CatchUp)
		}
	}
	text, err := json.Marshal(items)
	if err != nil {
		return err
	}
	_, err = call(ctx, c, func(db gen.DB) (struct{}, error) {
		return struct{}{}, gen.DeclareSchedules(ctx, db, gen.DeclareSchedulesParams{Owner: owner, Schedules: text, Namespace: &c.namespace})
	})
	return err
}

// EndSchedule ends a schedule. What it has enqueued stays.
func (c *Client) EndSchedule(ctx context.Context, name string) error {
	_, err := call(ctx, c, func(db gen.DB) (struct{}, error) {
		return struct{}{}, gen.EndSchedule(ctx, db, gen.EndScheduleParams{Name: name, Namespace: &c.namespace})
	})
	return err
}

// ListSchedules returns all schedules of the namespace by name, with what came of their last times.
func (c *Client) ListSchedules(ctx context.Context) ([]ScheduleState, error) {
	return call(ctx, c, func(db gen.DB) ([]ScheduleState, error) {
		return gen.ListSchedules(ctx, db, gen.ListSchedulesParams{Namespace: &c.namespace})
	})
}

// PauseSchedule lets a schedule enqueue nothing until ResumeSchedule, also when it is stored again.
func (c *Client) PauseSchedule(ctx context.Context, name string) error {
	_, err := call(ctx, c, func(db gen.DB) (struct{}, error) {
		return struct{}{}, gen.PauseSchedule(ctx, db, gen.PauseScheduleParams{Name: name, Namespace: &c.namespace})
	})
	return err
}

// ResumeSchedule ends a pause, and returns the next time. What passed in the pause is not made up for.
func (c *Client) ResumeSchedule(ctx context.Context, name string) (next time.Time, err error) {
	return call(ctx, c, func(db gen.DB) (time.Time, error) {
		return gen.ResumeSchedule(ctx, db, gen.ResumeScheduleParams{Name: name, Namespace: &c.namespace})
	})
}

// RunScheduleNow enqueues the task of a schedule at once. The next time stays.
func (c *Client) RunScheduleNow(ctx context.Context, name string) (Receipt, error) {
	return finish(call(ctx, c, func(db gen.DB) (gen.Receipt, error) {
		return gen.RunScheduleNow(ctx, db, gen.RunScheduleNowParams{Name: name, Namespace: &c.namespace})
	}))
}
