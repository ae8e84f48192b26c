create or replace function pgqueue.enqueue(
	task_name text,
	payload jsonb default null,
	queue text default null,
	priority integer default null,
	run_after timestamptz default null,
	delay interval default null,
	active_key text default null,
	window_key text default null,
	window_length interval default null,
	max_attempts integer default null,
	backoff interval default null,
	max_backoff interval default null,
	timeout interval default null,
	lease interval default null,
	resource_keys text[] default null,
	metadata jsonb default null,
	scheduled_at timestamptz default null,
	on_duplicate text default null,
	delay_at_most interval default null,
	group_id uuid default null,
	wait boolean default null,
	namespace text default null)
returns pgqueue.receipt
language plpgsql
volatile
parallel unsafe
security definer
set search_path = pg_catalog, pg_temp
set enable_seqscan = off
as $$
declare
	v_namespace text := pgqueue._authorized('enqueue', enqueue.namespace);
	v_receipt pgqueue.receipt;
begin
	v_receipt := pgqueue._enqueue(v_namespace, enqueue.task_name, enqueue.payload, enqueue.queue, enqueue.priority, enqueue.run_after, enqueue.delay,
		enqueue.active_key, enqueue.window_key, enqueue.window_length, enqueue.max_attempts, enqueue.backoff, enqueue.max_backoff, enqueue.timeout,
		enqueue.lease, enqueue.resource_keys, enqueue.metadata, enqueue.scheduled_at, enqueue.on_duplicate, enqueue.delay_at_most, enqueue.group_id,
		enqueue.wait, false);
	if v_receipt.disposition = 'CREATED' then
		perform pgqueue._notify(v_namespace, q) from pgqueue._listened(v_namespace, v_receipt.queue, v_receipt.created_at) q;
	elsif v_receipt.error_code is not null then
		perform pgqueue._raise(v_receipt);
	end if;
	return v_receipt;
end
$$;
comment on function pgqueue.enqueue is
'Enqueues a task. Without a key, given here or declared for its type, this always creates a new task.
Returns the receipt: the new task (CREATED), or the one that already exists under a key (REUSED, or REPLACED, see on_duplicate).
A new task notifies the workers that wait for its queue. PREPARE TRANSACTION refuses a transaction that has notified (0A000): for two-phase commit, set pgqueue.notify to off before the call, and workers find the task when they look by themselves.

task_name: required, 1 to 200 bytes. payload: any JSON value up to the type''s limit (1 MiB); default JSON null.
queue: default ''default''. priority: -100 to 100, higher first; default 0. run_after: not before this instant; delay: not before this long from now; only one of them; default at once.
active_key: 1 to 512 bytes. While a task with this name and key is READY or RUNNING, no second one is created.
window_key with window_length: the same request returns the same task for this long after the first acceptance, even when that task has settled or was pruned.
max_attempts: default 10. backoff: first retry delay, doubled each time up to max_backoff; defaults 5 seconds and 1 hour. timeout: of one attempt; default none. lease: how long a silent worker keeps this task at least; default the worker''s.
resource_keys: up to 16 texts of 1 to 512 bytes that name what the task uses, such as tenant:42. Of the tasks with one key, one runs at a time, or as many as declare_scope allows. metadata: any JSON value up to 64 KiB, stored with the task. scheduled_at: the time that the task is for, which its worker gets; default the start that is asked for.
on_duplicate: what a pending task of the active key means. REUSE (the default, unless the type declares another): the receipt names it, and this payload is dropped. LATEST, for work that must see the newest state: a task that has not begun takes over this payload, metadata, resource keys and policy, and the queue and priority if given (REPLACED); after one that runs a new task follows (CREATED). BY_PAYLOAD: the default behavior, with the active key derived as in enqueue_unique, even if there is a window key. delay_at_most: with LATEST and delay, which puts off a task that waits: it starts no later than this after it was created.
group_id: an open group (see open_group) that the task joins, also one that exists already: what waits for the group waits for it.
wait: what to do when another transaction has enqueued the same key and not ended yet. true (default): wait for it, at most for lock_timeout. false: do not wait, fail with the race (40001).
namespace: default ''default''. A declared type (declare_task) sets its own defaults for queue, priority and policy, and its keys hold for every call.

Errors, each before anything is written: PQ001 uniqueness_conflict (the window key stands for another request; DETAIL has its task_id), PQ002 uniqueness_composition_conflict (the two keys point to two tasks; DETAIL has task_id and holder_id), PQ003 uniqueness_key_mismatch, PQ004 uniqueness_required, PQ005 key_selector_failed (declared types), PQ006 invalid_key, PQ007 invalid_window, 40001 with CONSTRAINT unique_enqueue_race (the race: another transaction took or changed the key first, run this one again), 55P03 (lock_timeout ended the wait for a lock that is not a key''s), 22004 and 22023 bad argument, 25006 the server is a standby.';
