{{- /* core/request/_new_request.sql lists the parameters. */ -}}
create or replace function pgqueue.enqueue({{ template "enqueue parameters" }})
returns pgqueue.receipt
language plpgsql
volatile
parallel unsafe
security definer
set search_path = pg_catalog, pg_temp
{{ template "lookup profile" }}
as $$
declare
	v_namespace text := pgqueue._authorized('enqueue', enqueue.namespace);
	v_receipt pgqueue.receipt := pgqueue._enqueue(v_namespace, pgqueue._new_request(
		{{ template "request arguments" }}), wait);
begin
	if v_receipt.disposition = 'CREATED' then
		perform pgqueue._notify(v_namespace, q, p_deferrable => false)
		from pgqueue._queues_to_notify(v_namespace, v_receipt.queue, v_receipt.created_at, v_receipt.run_after) q;
	elsif v_receipt.error_code is not null then
		perform pgqueue._raise(v_receipt);
	elsif {{ template "standby is synchronous" }} then
		perform pgqueue._await_standby_on_commit(v_namespace);
	end if;
	return v_receipt;
end
$$;
comment on function pgqueue.enqueue is
'Enqueues a task. If no key is passed or declared for its type, this always creates a new task.
Returns a receipt for the new task (CREATED), or for the existing task with the same key (REUSED or REPLACED; see on_duplicate).
A new task notifies workers waiting on its queue. PREPARE TRANSACTION fails after a notification (0A000), so for two-phase commit, set pgqueue.notify to off before the call. Workers then find the task by polling.

task_name: required, 1 to 200 bytes. payload: any JSON value up to the type''s limit (default 1 MiB); default JSON null.
queue: the queue whose workers run the task; default ''default''. priority: -100 to 100, highest first; default 0. run_after, delay: the earliest start, as a time or as an interval from now. Pass at most one; default immediately.
active_key: 1 to 512 bytes. No second task with this name and key is created while one is READY or RUNNING.
window_key with window_length: an idempotency key and its lifetime, counted from the first accepted request. Repeating the request returns the same task, even if it has finished or been pruned. window_key_only: if true, any request with the key of an open window returns its task, instead of PQ001 or PQ002; default false, or the type''s setting.
max_attempts: default 10. backoff: the delay before a retry, doubled for each later one; default 5 seconds. max_backoff: the limit of every such delay, including the first; default the larger of 1 hour and backoff. timeout: per attempt; default none. lease: the minimum time a worker keeps this task without a heartbeat; default the worker''s lease length.
resource_keys: up to 16 strings of 1 to 512 bytes naming the resources the task uses, such as tenant:42. Each key has a concurrency limit of 1 unless declare_scope sets another. metadata: any JSON value up to 64 KiB, stored with the task. scheduled_at: the task''s logical time, passed to its worker; default the requested start.
resource_costs: how much of each key''s rate (see declare_scope) a start uses, from 0 to 1000000000, as in {"llm": 400}. Each name must be one of the task''s resource keys, or its class. Default the type''s cost for that key, or 1. Costs are part of the policy; see also report_usage.
on_duplicate: what to do if a pending task has the active key. REUSE (the default, unless the type declares otherwise) returns that task and drops this payload. LATEST is for work that must see the newest state. It gives a task that has not started this payload, metadata, resource keys and policy, and the queue, priority and fairness key if passed (REPLACED), or enqueues a follower behind a running task (CREATED). BY_PAYLOAD is the default behavior with the active key derived as in enqueue_unique, even if there is a window key. delay_at_most: bounds debouncing with LATEST and delay. A waiting task is postponed to at most this long after its creation.
fairness_key: 1 to 512 bytes, such as tenant:42. Within a queue and priority, the keys that have due tasks take turns, and tasks without a key share one turn; see set_fairness_weight. Default the type''s key, or none.
sequence_key: 1 to 512 bytes, such as customer:42. The tasks of a namespace with one sequence key run one at a time, in the order in which their enqueues commit, whatever their types, queues and priorities. A duplicate takes no place, and a REPLACED task keeps its own key and place. Default the type''s key, or none. continue_sequence: if true, the sequence continues when this task ends unsuccessfully. By default it halts until the task is retried or discarded; see list_halted_sequences.
expires_at, expires_after: no attempt starts at or after the expiry, given as a time or as an interval from when the task is first due. The task then becomes DISCARDED, and its active key is free immediately. A running attempt is not interrupted. LATEST replaces the expiry, and a window treats it as policy. Pass at most one; default the type''s expires_after, or none.
group_id: an open group (see open_group) that the new or existing task joins.
wait: what to do if an uncommitted transaction has enqueued the same active, window or sequence key. If true (default), wait for it, up to lock_timeout. If false, fail immediately with 40001.
namespace: default ''default''. A declared type (declare_task) has its own defaults for queue, priority and policy, and its keys apply to every call.

Errors, each raised before anything is written: PQ001 uniqueness_conflict (the window key was used for a different request; DETAIL has its task_id and, if they are known, the differing_fields), PQ002 uniqueness_composition_conflict (the two keys match different tasks; DETAIL has task_id and holder_id), PQ003 uniqueness_key_mismatch, PQ004 uniqueness_required, PQ005 key_selector_failed (declared types), PQ006 invalid_key, PQ007 invalid_window, 40001 with CONSTRAINT unique_enqueue_race (another transaction took or changed the key first; retry the transaction), 55P03 (lock_timeout expired on a lock other than a key''s), 22004 and 22023 bad argument, 25006 the server is a standby.';
