package main

import (
	"context"
	"encoding/json"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
)

// insertsOnlySystem shows the lowest possible cost of new keys in pgqueue's tables. It inserts the same two rows per task as
// pgqueue, the task and its key, but with no validation, duplicate handling or receipts.
func insertsOnlySystem() system {
	s := pgqueueSystem()
	s.name = "pgqueue, inserts only"
	s.open = func(ctx context.Context, pool *pgxpool.Pool) (queue, error) {
		q, err := openPgqueue(ctx, pool)
		return insertsOnlyQueue{q}, err
	}
	return s
}

type insertsOnlyQueue struct{ *pgqueueQueue }

func (q insertsOnlyQueue) enqueueTx(ctx context.Context, tx pgx.Tx, number int) (bool, error) {
	r := q.kind.request(number)
	tag, err := tx.Exec(ctx, `with created as (
			insert into pgqueue.task_live (namespace, id, name, queue, status, claimable, priority, max_attempts, run_after, created_at,
				lock_key, active_key, payload, metadata)
			values ('default', pgqueue._new_id(now()), $1, 'default', 'READY', true, 0, 10, now(), now(), pgqueue._lock_key($1, $2), $2, $3, $4)
			returning lock_key, id)
		insert into pgqueue.unique_lock (namespace, key, task_id) select 'default', lock_key, id from created on conflict do nothing`,
		r.TaskName, r.ActiveKey, r.Payload, r.Metadata)
	return tag.RowsAffected() == 1, err
}

func (q insertsOnlyQueue) enqueueMany(ctx context.Context, numbers []int) (int, error) {
	orders, keys := make([]order, len(numbers)), make([]string, len(numbers))
	for i, n := range numbers {
		orders[i] = newOrder(n)
		keys[i] = orders[i].key()
	}
	payloads, err := json.Marshal(orders)
	if err != nil {
		return 0, err
	}
	tag, err := q.pool.Exec(ctx, `with created as (
			insert into pgqueue.task_live (namespace, id, name, queue, status, claimable, priority, max_attempts, run_after, created_at, lock_key, active_key, payload)
			select 'default', encode((select substring(uuid_send(pgqueue._new_id(now())) for 12)) || int4send(i.n), 'hex')::uuid, 'order', 'default',
				'READY', true, 0, 10, now(), now(), pgqueue._lock_key('order', i.key), i.key, i.payload
			from (select unnest($1::text[]), jsonb_array_elements($2), generate_series(1, cardinality($1))) i (key, payload, n)
			returning lock_key, id)
		insert into pgqueue.unique_lock (namespace, key, task_id) select 'default', lock_key, id from created order by lock_key`, keys, payloads)
	return int(tag.RowsAffected()), err
}
