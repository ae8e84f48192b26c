//go:build unix

package main

import (
	"testing"

	"github.com/jackc/pgx/v5"

	"github.com/pgqueue/pgqueue/internal/slow"
	"github.com/pgqueue/pgqueue/pgqueue"
	"github.com/pgqueue/pgqueue/pgqueue/pgqueuetest"
)

const (
	subscriberTasks = "select name, status from pgqueue.task_view order by name"
	subscriberRows  = "select (select count(*) from users) users, (select count(*) from accounts) accounts, (select count(*) from credits) credits"
)

var signup = Signup{EventID: "signup_1", User: 7}

func TestSubscribersIgnoreRepeats(t *testing.T) {
	worker := newSubscriberWorker(t)
	send(t, signup)
	send(t, signup)
	wantRows(t, subscriberTasks, "(grant_credit,READY) (open_account,READY)")

	// Only one subscriber has finished, and the repeat has another payload.
	execute(t, "select pgqueue.pause_tasks(task_name => 'grant_credit')")
	pgqueuetest.Drain(t, worker)
	send(t, Signup{EventID: signup.EventID, User: 8})
	wantRows(t, subscriberTasks, "(grant_credit,READY) (open_account,SUCCESSFUL)")

	// Both have finished, and their tasks are pruned.
	execute(t, "select pgqueue.resume_tasks(task_name => 'grant_credit')")
	pgqueuetest.Drain(t, worker)
	execute(t, "select pgqueue.prune(retention => '0')")
	send(t, signup)
	wantRows(t, subscriberTasks, "")
	wantRows(t, results["subscribers"].query, "(7,10)")

	send(t, Signup{EventID: "signup_2", User: 9})
	wantRows(t, subscriberTasks, "(grant_credit,READY) (open_account,READY)")
}

func TestSubscribersCommitWithTheCaller(t *testing.T) {
	worker := newSubscriberWorker(t)
	tx, err := pool.Begin(t.Context())
	must(t, err)
	must(t, signUp(t.Context(), tx, signup))
	pgqueuetest.Drain(t, worker)
	must(t, tx.Rollback(t.Context()))
	wantRows(t, subscriberTasks, "")
	wantRows(t, subscriberRows, "(0,0,0)")

	// The event that was rolled back does not make the next one a duplicate.
	send(t, signup)
	pgqueuetest.Drain(t, worker)
	wantRows(t, subscriberRows, "(1,1,1)")
}

func TestSubscriberFailsAlone(t *testing.T) {
	worker := newSubscriberWorker(t)
	execute(t, "alter table credits add constraint broken check (false)")
	send(t, signup)
	pgqueuetest.DrainWith(t, worker, pgqueuetest.DrainOptions{Delayed: true})
	wantRows(t, subscriberTasks, "(grant_credit,FAILED) (open_account,SUCCESSFUL)")

	// Sending the event again does not run the failed task, but a retry does.
	execute(t, "alter table credits drop constraint broken")
	send(t, signup)
	pgqueuetest.Drain(t, worker)
	wantRows(t, subscriberRows, "(1,1,0)")
	_, err := client.Retry(t.Context(), pgqueuetest.RequireEnqueued(t, pool, grantCredit).ID)
	must(t, err)
	pgqueuetest.Drain(t, worker)
	wantRows(t, subscriberRows, "(1,1,1)")
}

func TestSubscriberAddedLater(t *testing.T) {
	worker := newSubscriberWorker(t)
	older := Signup{EventID: "signup_0", User: 6}
	send(t, older)
	send(t, signup)
	pgqueuetest.Drain(t, worker)

	// A repeat reaches only the new subscriber, whose task waits for a worker with its handler.
	addContact, before := subscriber("add_contact"), subscribers
	subscribers = append(subscribers, addContact)
	t.Cleanup(func() { subscribers = before })
	send(t, signup)
	pgqueuetest.Drain(t, worker)
	wantRows(t, "select name, status from pgqueue.task_view where status <> 'SUCCESSFUL'", "(add_contact,READY)")

	// A backfill can overlap the events that it has received.
	_, err := addContact.EnqueueMany(t.Context(), client, []Signup{older, signup})
	must(t, err)
	execute(t, "create table contacts (user_id integer)")
	updated, err := newWorker(t.Context())
	must(t, err)
	pgqueue.Handle(updated, addContact, writeForUser("insert into contacts values ($1)"))
	pgqueuetest.Drain(t, updated)
	wantRows(t, "select user_id from contacts order by 1", "(6) (7)")
	wantRows(t, subscriberRows, "(2,2,2)")
}

// newSubscriberWorker connects to a new database, and returns a worker that is not running.
func newSubscriberWorker(t *testing.T) *pgqueue.Worker {
	t.Helper()
	slow.Test(t)
	connectToNewDatabase(t)
	worker, err := newWorker(t.Context())
	must(t, err)
	return worker
}

func send(t *testing.T, event Signup) {
	t.Helper()
	must(t, pgx.BeginFunc(t.Context(), pool, func(tx pgx.Tx) error { return signUp(t.Context(), tx, event) }))
}
