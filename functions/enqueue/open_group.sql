create or replace function pgqueue.open_group(
	task jsonb,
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
	v_namespace text := pgqueue._authorized('open_group', open_group.namespace);
	v_error text := pgqueue._items_error(jsonb_build_array(open_group.task));
	r pgqueue._request;
	v_receipt pgqueue.receipt;
begin
	if v_error is not null then
		raise exception using errcode = '22023', message = v_error;
	end if;
	r := pgqueue._item(open_group.task, 1);
	r.awaits := 'open';
	v_receipt := case when (r.refusal).error_code is null then pgqueue._gate(v_namespace, r, true) else r.refusal end;
	if v_receipt.error_code is not null then
		perform pgqueue._raise(v_receipt);
	end if;
	return v_receipt;
end
$$;
comment on function pgqueue.open_group is
'Enqueues a task that waits for others: for the members of its group. The group''s id is that of this task. Enqueue the members with group_id, then call seal_group: the task starts once all members have ended. Do it in one transaction where you can, so that a crash leaves no open group behind.
task: an object as an item of enqueue_many. With an active key the receipt may name a task that exists (REUSED): then somebody else has opened the group already.
Errors: those of enqueue; 22023 task is no object with known members. namespace: default ''default''.';
