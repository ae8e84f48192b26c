package worker_test

// This file has four releases of an application that follows every recipe of docs/operate/rollouts.md at once.

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/pgqueue/pgqueue/pgqueue"
)

const (
	original = iota + 1
	prepared
	switched
	cleaned
)

type shopOrder struct {
	N     int `json:"n"`
	Euros int `json:"euros,omitempty"`
	Cents int `json:"cents,omitempty"`
}

type shopOptions = pgqueue.TaskOptions[shopOrder]

// shop is one release of the application.
type shop struct {
	release int
	types   map[string]*pgqueue.TaskType[shopOrder]
	queues  []string
}

func newShop(release int) shop {
	key := func(o shopOrder) string { return strconv.Itoa(o.N) }
	options := map[string]shopOptions{
		"moved": {Queue: "images"}, "retired": {}, "reshaped": {}, "report": {},
		"key added": {}, "key removed": {UniqueWhileActive: key}, "key changed": {UniqueWhileActive: key},
		"window changed": {UniqueRequest: key, Window: time.Hour}, "old name": {UniqueRequest: key, Window: 24 * time.Hour},
	}
	options["template changed"] = templated("{$.n}:{$.euros}", func(o shopOrder) string { return fmt.Sprintf("%d:%d", o.N, o.Euros) })
	s := shop{release, map[string]*pgqueue.TaskType[shopOrder]{}, []string{"default", "images"}}
	if release >= prepared {
		options["added"], options["window changed"] = shopOptions{}, shopOptions{}
		options["new name"] = options["old name"]
		s.queues = []string{"default", "images", "media"}
	}
	if release >= switched {
		options["moved"] = shopOptions{Queue: "media"}
		options["key added"], options["key removed"] = shopOptions{UniqueWhileActive: key}, shopOptions{}
		options["key changed"] = shopOptions{UniqueWhileActive: func(o shopOrder) string { return "order:" + key(o) }}
		options["template changed"] = templated("v2:{$.n}:{$.cents}", func(o shopOrder) string { return fmt.Sprintf("v2:%d:%d", o.N, o.Cents) })
	}
	if release >= cleaned {
		delete(options, "retired")
		delete(options, "old name")
		options["window changed"] = shopOptions{UniqueRequest: key, Window: 2 * time.Hour}
		s.queues = []string{"default", "media"}
	}
	for name, o := range options {
		o.MaxAttempts = 1
		s.types[name] = pgqueue.Define(name, o)
	}
	return s
}

func templated(template string, key func(shopOrder) string) shopOptions {
	return shopOptions{UniqueWhileActive: key, ActiveKeyTemplate: template, UniqueRequest: key, WindowKeyTemplate: template, Window: time.Hour}
}

// scheduledType is the type that a release schedules besides its report.
func scheduledType(release int) string {
	if release >= switched {
		return "added"
	}
	return "retired"
}

func (s shop) declare(ctx context.Context, c *pgqueue.Client) error {
	for _, taskType := range s.types {
		if err := c.Register(ctx, taskType); err != nil {
			return err
		}
	}
	if s.release == prepared {
		if err := c.ShareKeys(ctx, "new name", "old name"); err != nil {
			return err
		}
	}
	// Both expressions run every minute, but the database treats one replacing the other as a change of times.
	cron, other := "* * * * *", scheduledType(s.release)
	if s.release >= switched {
		cron = "0-59 * * * *"
	}
	return c.Schedules(ctx, "shop",
		s.types["report"].Schedule(pgqueue.ScheduleOptions{Name: "report", Cron: cron}, shopOrder{}),
		s.types[other].Schedule(pgqueue.ScheduleOptions{Name: other, Cron: cron}, shopOrder{}))
}

// requests returns the tasks that the release enqueues for order n, which is positive.
func (s shop) requests(n int) []pgqueue.Request {
	order, window := shopOrder{N: n, Euros: 1}, time.Hour
	if s.release >= switched {
		order, window = shopOrder{N: n, Cents: 100}, 2*time.Hour
	}
	options := map[string][]pgqueue.EnqueueOption{}
	if s.release == prepared {
		options["key added"] = []pgqueue.EnqueueOption{pgqueue.WithActiveKey(strconv.Itoa(n))}
	}
	if s.release == prepared || s.release == switched {
		options["window changed"] = []pgqueue.EnqueueOption{pgqueue.WithWindowKey(strconv.Itoa(n), window)}
	}
	requests := []pgqueue.Request{{TaskName: "moved", Payload: []byte(`{"n": -1}`)}} // like an SQL producer, it relies on the declared queue
	for _, name := range []string{
		"moved", "reshaped", "key added", "key removed", "key changed", "template changed", "window changed", scheduledType(s.release),
	} {
		requests = append(requests, s.types[name].Request(order, options[name]...))
	}
	requests = append(requests, pgqueue.Request{TaskName: "template changed", Payload: s.types["reshaped"].Request(order).Payload}) // no keys
	renamed := s.types["old name"]
	if s.release >= switched {
		renamed = s.types["new name"]
	}
	return append(requests, renamed.Request(shopOrder{N: 1 + n/3})) // several replicas send each of these
}

func (s shop) worker(c *pgqueue.Client) *pgqueue.Worker {
	w := pgqueue.NewWorker(c, pgqueue.WorkerConfig{Queues: s.queues, Lease: 24 * time.Hour, PollInterval: 200 * time.Millisecond})
	for name, taskType := range s.types {
		pgqueue.Handle(w, taskType, func(_ context.Context, task *pgqueue.Task[shopOrder]) error {
			understood := s.release < cleaned && task.Args.Euros > 0 || s.release >= prepared && task.Args.Cents > 0
			if name == "reshaped" && !understood {
				return errors.New("the order has no amount")
			}
			return nil
		})
	}
	return w
}
