package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/pgqueue/pgqueue/bench/internal/tasktime"
)

const (
	waitLength   = 2 * time.Second // until the awaited tasks are completed
	readRequests = 5
)

// census has the numbers of tasks in a system's database.
type census struct{ Pending, Succeeded, Failed, Discarded int }

// expect returns an error unless the database has exactly these tasks.
func (d *driver) expect(ctx context.Context, want census) error {
	if d.module == graphileModule {
		want.Succeeded = 0 // it deletes them
	}
	return d.admin(ctx, func(ctx context.Context, conn *pgx.Conn) error {
		var found census
		if err := conn.QueryRow(ctx, d.census).Scan(&found.Pending, &found.Succeeded, &found.Failed, &found.Discarded); err != nil {
			return err
		}
		if found != want {
			return fmt.Errorf("the database has the tasks %+v instead of %+v", found, want)
		}
		return nil
	})
}

// enqueueing measures enqueues of tasks with active keys, in calls of the given size.
func enqueueing(batch int, duplicates bool) featureMeasure {
	return func(ctx context.Context, d *driver, count int) (sample, error) {
		if err := d.empty(ctx); err != nil {
			return sample{}, err
		}
		warm := request{Action: "enqueue", Count: min(count, max(batch, count/10)), Batch: batch}
		measured := request{Action: "enqueue", First: warm.Count, Count: count, Batch: batch}
		warmCreated, created, stored := warm.Count, count, warm.Count+count
		if duplicates {
			warmCreated, created = 0, 0
			if err := d.do(ctx, request{Action: "enqueue", Count: stored, Batch: loadBatch}, stored); err != nil {
				return sample{}, err
			}
		}
		if err := d.do(ctx, warm, warmCreated); err != nil {
			return sample{}, fmt.Errorf("warm up: %w", err)
		}
		s, err := d.measure(ctx, measured, created)
		return s, errors.Join(err, d.expect(ctx, census{Pending: stored}))
	}
}

// working measures a worker with the settings in r on a backlog of tasks of the given mean length.
func working(r request, mean time.Duration) featureMeasure {
	return func(ctx context.Context, d *driver, count int) (sample, error) {
		work := r
		work.Action, work.Count, work.Warm = "work", count, max(count/10, 2*r.Slots)
		all := work.Warm + count
		load := request{Action: "enqueue", Count: all, Batch: loadBatch, Fail: r.Fail}
		for n := range all {
			load.Millis = append(load.Millis, tasktime.Draw(mean, n).Milliseconds())
		}
		if err := d.empty(ctx); err != nil {
			return sample{}, err
		}
		if err := errors.Join(d.do(ctx, load, all), d.vacuum(ctx)); err != nil {
			return sample{}, err
		}
		s, err := d.measure(ctx, work, all)
		if err == nil && s.ServerMicros != nil && d.census == pgqueueCensus {
			var archiving time.Duration
			archiving, err = d.archiveRest(ctx)
			*s.ServerMicros += micros(archiving) / float64(all)
		}
		if r.Fail {
			return s, errors.Join(err, d.expect(ctx, census{Failed: all}))
		}
		return s, errors.Join(err, d.expect(ctx, census{Succeeded: all}))
	}
}

// archiveRest archives the tasks that a worker has left, and returns the server CPU time of that.
func (d *driver) archiveRest(ctx context.Context) (used time.Duration, err error) {
	err = d.admin(ctx, func(ctx context.Context, conn *pgx.Conn) error {
		// A step with one task warms up the session.
		if _, err := conn.Exec(ctx, "select pgqueue._archive_step('default', 'infinity', 1)"); err != nil {
			return err
		}
		before, err := d.e.cpu.used()
		for more := true; more && err == nil; {
			err = conn.QueryRow(ctx, archiveStep).Scan(&more)
		}
		after, cpuErr := d.e.cpu.used()
		used = after - before
		return errors.Join(err, cpuErr)
	})
	return used, err
}

// waiting measures concurrent waits for the results of tasks that are all completed after waitLength.
func waiting(ctx context.Context, d *driver, count int) (s sample, err error) {
	ids, err := d.load(ctx, census{Pending: count, Succeeded: count/10 + 1})
	if err != nil {
		return s, err
	}
	finished, pending := ids[:len(ids)-count], ids[len(ids)-count:]
	if err := d.do(ctx, request{Action: "wait", IDs: finished}, len(finished)); err != nil {
		return s, err
	}
	err = d.admin(ctx, func(ctx context.Context, conn *pgx.Conn) error {
		if _, err := conn.Exec(ctx, claimOldest, count); err != nil {
			return err
		}
		completed := make(chan error, 1)
		time.AfterFunc(waitLength, func() {
			_, err := conn.Exec(ctx, completeAll, pending)
			completed <- err
		})
		s, err = d.measure(ctx, request{Action: "wait", Count: count, IDs: pending}, count)
		if err == nil {
			s.Extra["connections"]-- // conn
		}
		return errors.Join(err, <-completed)
	})
	return s, err
}

// acting measures a bulk action on all tasks, which have the given status.
func acting(action, status string) featureMeasure {
	return func(ctx context.Context, d *driver, count int) (s sample, err error) {
		run := func(count int) (sample, error) {
			before, after := census{Pending: count}, census{Discarded: count}
			if status == "FAILED" {
				before = census{Failed: count}
			}
			if action == "retry" {
				after = census{Pending: count}
			}
			ids, err := d.load(ctx, before)
			if err != nil {
				return s, err
			}
			s, err := d.measure(ctx, request{Action: action, Status: status, Count: count, IDs: ids}, count)
			return s, errors.Join(err, d.expect(ctx, after))
		}
		if !d.warm {
			if _, err := run(count/100 + 1); err != nil {
				return s, fmt.Errorf("warm up: %w", err)
			}
		}
		return run(count)
	}
}

// onlyReading measures a request that only reads. About half of the tasks are pending, and the others have finished.
func onlyReading(action string) featureMeasure {
	return func(ctx context.Context, d *driver, count int) (s sample, err error) {
		// The answers are checked for the number of failed tasks, so it has no thousands separator and is unlike any other count.
		stored := census{Pending: count / 2, Failed: min(777, count/7)}
		stored.Succeeded = count - stored.Pending - stored.Failed
		if !d.warm {
			if d.stored, err = d.load(ctx, stored); err != nil {
				return s, err
			}
		}
		r := request{Action: action, Count: count}
		switch newest := slices.Max(d.stored); action {
		case "count":
			r.Count, r.Expect = readRequests, fmt.Sprintf(`\b%d\b`, stored.Failed)
		case "list":
			r.Count, r.Expect = readRequests, newest[len(newest)-8:]
		}
		if !d.warm {
			if err := d.do(ctx, r, r.Count); err != nil {
				return s, fmt.Errorf("warm up: %w", err)
			}
		}
		return d.measure(ctx, r, r.Count)
	}
}

const (
	claimOldest = "select count(*) from pgqueue.claim(pgqueue.open_lease('bench', '1 hour'), max_tasks => $1)"
	completeAll = `select count(*) from pgqueue.complete_many($1::uuid[], array_fill(1, array[cardinality($1)]),
		array_fill('"done"'::jsonb, array[cardinality($1)]))`
	failAll = `select count(*) from pgqueue.fail_many($1::uuid[], array_fill(1, array[cardinality($1)]),
		array_fill('failed on purpose'::text, array[cardinality($1)]))`
	enqueueNumbered = `select array_agg(r.task_id::text) from pgqueue.enqueue_many((
		select jsonb_agg(jsonb_build_object('task_name', $1::text, 'active_key', 'order:' || n, 'max_attempts', 1,
			'payload', jsonb_build_object('number', n, 'ms', 0, 'note', $2::text)))
		from generate_series($3::integer, $4 - 1) n)) r`
)

// load replaces the tasks of a pgqueue database with new ones, which have active keys. It returns the IDs of the succeeded, the failed and
// the pending tasks, in that order. The finished tasks are archived.
func (d *driver) load(ctx context.Context, tasks census) (ids []string, err error) {
	if err := d.empty(ctx); err != nil {
		return nil, err
	}
	err = d.admin(ctx, func(ctx context.Context, conn *pgx.Conn) error {
		add := func(count int, finish string) error {
			return batches(count, func(from, to int) error {
				var added []string
				if err := conn.QueryRow(ctx, enqueueNumbered, taskName, jobNote(), len(ids), len(ids)+to-from).Scan(&added); err != nil {
					return err
				}
				ids = append(ids, added...)
				if finish == "" {
					return nil
				}
				var finishing pgx.Batch
				finishing.Queue(claimOldest, len(added))
				finishing.Queue(finish, added)
				finishing.Queue(archiveStep)
				return conn.SendBatch(ctx, &finishing).Close()
			})
		}
		return errors.Join(add(tasks.Succeeded, completeAll), add(tasks.Failed, failAll), add(tasks.Pending, ""))
	})
	return ids, errors.Join(err, d.vacuum(ctx))
}
