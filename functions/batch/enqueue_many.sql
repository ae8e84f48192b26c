create or replace function pgqueue.enqueue_many(
	items jsonb,
	continue_on_conflict boolean default null,
	wait boolean default null,
	group_id uuid default null,
	namespace text default null)
returns setof pgqueue.receipt
language plpgsql
volatile
parallel unsafe
security definer
set search_path = pg_catalog, pg_temp
set enable_seqscan = off
-- See enqueue_arrays.
set plan_cache_mode = force_generic_plan
as $$
declare
	v_namespace text := pgqueue._authorized('enqueue_many', enqueue_many.namespace);
	v_error text := coalesce(pgqueue._name_error('namespace', v_namespace, 48), pgqueue._batch_size_error('items', pgqueue._array_length(enqueue_many.items)),
		pgqueue._items_error(enqueue_many.items));
	v_requests pgqueue._request[];
	v_receipts pgqueue.receipt[];
	v_after boolean := enqueue_many.items @? '$[*].after';
	v_more jsonb := case when enqueue_many.group_id is not null then jsonb '{"grouped": true}' else '{}' end;
begin
	if v_after and v_error is null then
		-- Not jsonb_path_query, whose time is quadratic in the number of results.
		v_error := pgqueue._batch_size_error('references in after', jsonb_array_length(jsonb_path_query_array(enqueue_many.items, '$[*].after[*] ? (@ != null)')));
	end if;
	if v_error is not null then
		raise exception using errcode = '22023', message = v_error;
	end if;
	if v_after then
		items := pgqueue._with_groups(enqueue_many.items);
	end if;
	begin
		v_requests := array(
			select jsonb_populate_record(null::pgqueue._request, i.item || v_more || jsonb_build_object('ordinal', i.ordinal))
			from jsonb_array_elements(enqueue_many.items) with ordinality i (item, ordinal));
	exception when data_exception then
		-- Some time or interval can't be read. Read the items one by one, so that only the bad ones are refused.
		v_requests := array(
			select pgqueue._item(i.item || v_more, i.ordinal::integer) from jsonb_array_elements(enqueue_many.items) with ordinality i (item, ordinal));
	end;
	v_receipts := pgqueue._batch(v_namespace, v_requests, coalesce(enqueue_many.wait, true), coalesce(enqueue_many.continue_on_conflict, false));
	if enqueue_many.group_id is not null then
		perform pgqueue._add_members(v_namespace, enqueue_many.group_id, v_receipts);
	end if;
	if v_after then
		perform pgqueue._add_earlier(v_namespace, enqueue_many.items, v_receipts);
	end if;
	perform pgqueue._notify(v_namespace, q)
	from (select r.queue, min(r.created_at) as created_at from unnest(v_receipts) r where r.disposition = 'CREATED' group by r.queue) c
	cross join lateral pgqueue._listened(v_namespace, c.queue, c.created_at) q;
	return query select r.* from unnest(v_receipts) r;
end
$$;
comment on function pgqueue.enqueue_many is
'Enqueues many tasks in one call, as if they were enqueued one after another in input order. Returns one receipt for each item in that order; an item with the same key as an earlier one is REUSED and gets the task of that one.

items: a JSON array of objects with the members task_name, payload, queue, priority, run_after, delay, active_key, window_key, window_length, max_attempts, backoff, max_backoff, timeout, lease, resource_keys, metadata, scheduled_at, on_duplicate, delay_at_most as in pgqueue.enqueue (times and intervals as text), and unique: true to derive the active key when neither key is given. after: numbers of earlier items, from 1; the task starts once theirs have succeeded, and is discarded when one ends otherwise; with needs_success: false it starts in any case. A task that exists already (REUSED) does not wait; a REPLACED one adds them to what it waits for. A call takes at most 250,000 items and 250,000 references in after.
group_id: see pgqueue.enqueue; all tasks join.
continue_on_conflict: false (default): the first refused item fails the whole call, and nothing is written; DETAIL has its position as ordinal. true: the receipt of a refused item has its error, and the other items are enqueued.
wait: see pgqueue.enqueue. namespace: default ''default''.

Errors: those of pgqueue.enqueue; 22023 when items is not an array of objects with known members. Two batches never deadlock each other. Two transactions that each make several calls may, when they enqueue the same keys in different order (40P01: run the transaction again).';
