#!/usr/bin/env bash
# Writes invoices: runs the tasks of queue billing until SIGINT or SIGTERM, or with --drain until none is due.
#
# usage: consume.sh [--drain]    with DATABASE_URL in the environment
set -euo pipefail
lease_seconds=${LEASE_SECONDS:-30} # silent for longer, and others get our tasks
poll_seconds=${POLL_SECONDS:-2}    # between two looks: psql hears of notifications only when it runs a statement

# Runs SQL from stdin. What -v name=value gives stands there as :'name', quoted.
sql() {
	psql -XqtA -F ' ' -v ON_ERROR_STOP=1 "$@" -c "set default_transaction_isolation = 'read committed'" -f - "$DATABASE_URL"
}

heartbeat() {
	# Not for a worker that was killed: its tasks would wait for ever.
	while sleep 1 &>/dev/null && kill -0 $$ &&
		[ "$(sql -v lease="$lease" <<<"select renewed from pgqueue.renew_lease(:'lease')")" = t ]; do
		# Gives tasks of dead workers back to the queue, lets those go on whose resource key has room again, and enqueues what schedules have due.
		sql <<<"select pgqueue.reap_lost(time_limit => '1s'), pgqueue.prune_step(time_limit => '1s'),
			pgqueue.wake_step(time_limit => '1s'), pgqueue.run_schedules()" >/dev/null || break
	done
	echo "the lease is lost" >&2
	kill -KILL $$ # also in the midst of a task: others may run it now. Let a supervisor start us again
}

write_invoice() { # TASK_ID LEASE_NUMBER ORDER_ID
	sql -v id="$1" -v number="$2" -v order="$3" <<-'END'
		begin; -- one transaction for the work and its end
		select pgqueue.guard(:'id', :'number'); -- fails when the task has moved on to another worker
		insert into shop_invoice select :'order', count(*) + 1 from shop_invoice on conflict (order_id) do nothing;
		select pgqueue.complete(:'id', :'number');
		commit;
	END
}

finish() {
	kill "$heart"
	sql -v lease="$lease" <<<"select pgqueue.close_lease(:'lease')" >/dev/null
}

lease=$(sql -v length="$lease_seconds s" <<<"select pgqueue.open_lease('bash', :'length', '{billing}', '{write_invoice}')")
set -m # as a job of its own: Ctrl-C would end the statement that it runs, and with it the lease, while a task is still at work
heartbeat &
heart=$!
set +m
trap finish EXIT
stop=
trap 'stop=1' INT TERM
while [ -z "$stop" ]; do
	task=$(sql -v lease="$lease" <<<"select id, lease_number, payload ->> 'order_id' from pgqueue.claim(:'lease')")
	read -r id number order <<<"$task"
	[ -z "$task" ] || echo "write_invoice $order"
	if [ -z "$task" ] && [ "${1:-}" = --drain ]; then
		# An empty claim does not prove that no work is left.
		more=$(sql -v lease="$lease" <<<"select (pgqueue.reap_lost()).requeued > 0 or pgqueue.run_schedules() <= '0' or pgqueue.drain_step(:'lease')") || true
		[ "$more" != f ] || break
		sleep 0.1 || true
	elif [ -z "$task" ]; then
		sleep "$poll_seconds" || true # a signal may end it
	elif ! error=$(write_invoice "$id" "$number" "$order" 2>&1) && [ -z "$stop" ]; then
		# What Ctrl-C has broken off is not failed: it is handed back with the lease.
		sql -v id="$id" -v number="$number" -v error="$error" <<<"select pgqueue.fail(:'id', :'number', :'error')" >/dev/null
	fi
done
