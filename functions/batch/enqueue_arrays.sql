create or replace function pgqueue.enqueue_arrays(
	task_names text[],
	payloads jsonb default null,
	queues text[] default null,
	priorities integer[] default null,
	run_afters timestamptz[] default null,
	delays interval[] default null,
	active_keys text[] default null,
	window_keys text[] default null,
	window_lengths interval[] default null,
	max_attempts integer[] default null,
	backoffs interval[] default null,
	max_backoffs interval[] default null,
	timeouts interval[] default null,
	leases interval[] default null,
	resource_keys jsonb default null,
	metadata jsonb default null,
	scheduled_ats timestamptz[] default null,
	on_duplicates text[] default null,
	delays_at_most interval[] default null,
	uniques boolean[] default null,
	continue_on_conflict boolean default null,
	wait boolean default null,
	group_id uuid default null,
	namespace text default null,
	fairness_keys text[] default null)
returns setof pgqueue.receipt
language plpgsql
volatile
parallel unsafe
security definer
set search_path = pg_catalog, pg_temp
-- Keep one plan. The server would otherwise plan anew for arrays of another length, which takes longer than the batch itself.
set enable_seqscan = off
set cpu_index_tuple_cost = 100
set plan_cache_mode = force_generic_plan
set jit = off
as $$
declare
	v_namespace text := pgqueue._authorized('enqueue_arrays', enqueue_arrays.namespace);
	v_error text := coalesce(pgqueue._name_error('namespace', v_namespace, 48), pgqueue._arrays_error(
		cardinality(enqueue_arrays.task_names), jsonb_build_object(
		'queues', cardinality(enqueue_arrays.queues), 'priorities', cardinality(enqueue_arrays.priorities),
		'run_afters', cardinality(enqueue_arrays.run_afters), 'delays', cardinality(enqueue_arrays.delays),
		'active_keys', cardinality(enqueue_arrays.active_keys), 'window_keys', cardinality(enqueue_arrays.window_keys),
		'window_lengths', cardinality(enqueue_arrays.window_lengths), 'max_attempts', cardinality(enqueue_arrays.max_attempts),
		'backoffs', cardinality(enqueue_arrays.backoffs), 'max_backoffs', cardinality(enqueue_arrays.max_backoffs),
		'timeouts', cardinality(enqueue_arrays.timeouts), 'leases', cardinality(enqueue_arrays.leases),
		'scheduled_ats', cardinality(enqueue_arrays.scheduled_ats), 'on_duplicates', cardinality(enqueue_arrays.on_duplicates),
		'delays_at_most', cardinality(enqueue_arrays.delays_at_most), 'uniques', cardinality(enqueue_arrays.uniques),
		'payloads', pgqueue._array_length(enqueue_arrays.payloads), 'metadata', pgqueue._array_length(enqueue_arrays.metadata),
		'fairness_keys', cardinality(enqueue_arrays.fairness_keys), 'resource_keys', pgqueue._array_length(enqueue_arrays.resource_keys))));
	v_no_string constant jsonpath := jsonpath '$[*] ? (@.type() != "string" && @.type() != "null")';
	v_ids uuid[];
	v_created_at timestamptz;
	v_receipts pgqueue.receipt[];
begin
	if v_error is not null then
		raise exception using errcode = '22023', message = v_error;
	end if;
	if num_nonnulls(enqueue_arrays.run_afters, enqueue_arrays.delays, enqueue_arrays.window_keys, enqueue_arrays.window_lengths, enqueue_arrays.backoffs,
			enqueue_arrays.max_backoffs, enqueue_arrays.timeouts, enqueue_arrays.leases, enqueue_arrays.resource_keys, enqueue_arrays.scheduled_ats,
			enqueue_arrays.on_duplicates, enqueue_arrays.delays_at_most, enqueue_arrays.uniques, enqueue_arrays.group_id, enqueue_arrays.fairness_keys) = 0 then
		select b.ids, b.created_at, b.receipts into v_ids, v_created_at, v_receipts
		from pgqueue._batch_plain(v_namespace, enqueue_arrays.task_names, enqueue_arrays.payloads, enqueue_arrays.queues, enqueue_arrays.priorities,
			enqueue_arrays.active_keys, enqueue_arrays.max_attempts, enqueue_arrays.metadata, coalesce(enqueue_arrays.wait, true)) b;
	end if;
	if v_ids is not null then
		perform pgqueue._notify(v_namespace, q)
		from (select distinct coalesce(n, 'default') as queue from unnest(coalesce(enqueue_arrays.queues, '{default}')) n) c
		cross join lateral pgqueue._listened(v_namespace, c.queue, v_created_at, v_created_at) q;
		return query select r.* from pgqueue._created_receipts(v_ids, null, enqueue_arrays.queues, enqueue_arrays.priorities, v_created_at) r;
		return;
	elsif v_receipts is null then
		v_receipts := pgqueue._batch(v_namespace, array(
			select row(i.task_name, i.payload, i.queue, i.priority, i.run_after, i.delay, i.active_key, i.window_key, i.window_length,
				i.max_attempts, i.backoff, i.max_backoff, i.timeout, i.lease,
				case when jsonb_typeof(i.resource_keys) = 'array' and not i.resource_keys @? v_no_string then array(select jsonb_array_elements_text(i.resource_keys)) end,
				i.metadata, i.scheduled_at, i.on_duplicate, i.delay_at_most, null, enqueue_arrays.group_id is not null, null, i.is_unique, i.ordinal, false,
				case when jsonb_typeof(i.resource_keys) not in ('array', 'null') or i.resource_keys @? v_no_string then pgqueue._refusal('22023',
					format('resource_keys is %s, it must be an array of strings', pgqueue._excerpt(i.resource_keys))) end, i.fairness_key)::pgqueue._request
			from rows from (
				unnest(enqueue_arrays.task_names, enqueue_arrays.queues, enqueue_arrays.priorities, enqueue_arrays.run_afters, enqueue_arrays.delays,
					enqueue_arrays.active_keys, enqueue_arrays.window_keys, enqueue_arrays.window_lengths, enqueue_arrays.max_attempts,
					enqueue_arrays.backoffs, enqueue_arrays.max_backoffs, enqueue_arrays.timeouts, enqueue_arrays.leases, enqueue_arrays.scheduled_ats,
					enqueue_arrays.on_duplicates, enqueue_arrays.delays_at_most, enqueue_arrays.uniques, enqueue_arrays.fairness_keys),
				jsonb_array_elements(enqueue_arrays.payloads), jsonb_array_elements(enqueue_arrays.resource_keys),
				jsonb_array_elements(enqueue_arrays.metadata)
			) with ordinality i (task_name, queue, priority, run_after, delay, active_key, window_key, window_length, max_attempts, backoff,
				max_backoff, timeout, lease, scheduled_at, on_duplicate, delay_at_most, is_unique, fairness_key, payload, resource_keys, metadata, ordinal)
		), coalesce(enqueue_arrays.wait, true), coalesce(enqueue_arrays.continue_on_conflict, false));
	end if;
	if enqueue_arrays.group_id is not null then
		perform pgqueue._add_members(v_namespace, enqueue_arrays.group_id, v_receipts);
	end if;
	perform pgqueue._notify(v_namespace, q)
	from (select r.queue, min(r.created_at) as created_at, min(r.run_after) as run_after
		from unnest(v_receipts) r where r.disposition = 'CREATED' group by r.queue) c
	cross join lateral pgqueue._listened(v_namespace, c.queue, c.created_at, c.run_after) q;
	return query select r.* from unnest(v_receipts) r;
end
$$;
comment on function pgqueue.enqueue_arrays is
'Like enqueue_many, but takes one array per field instead of one object per item. This is the fastest way to enqueue many tasks. Omit arrays that no item needs. The others must be as long as task_names, with null where an item uses the default.
Null elements: queues, priorities, run_afters, delays, active_keys, window_keys, window_lengths, max_attempts, backoffs, max_backoffs, timeouts, leases, scheduled_ats, on_duplicates, delays_at_most, uniques, fairness_keys.
Arrays not described below correspond to the arguments of pgqueue.enqueue.
payloads, metadata: a JSON array of any values. resource_keys: a JSON array of string arrays. uniques: true derives the active key if neither key is given. group_id, continue_on_conflict, wait, namespace: see enqueue_many.
Returns one receipt per item, in input order. Errors: those of enqueue_many; 22023 the arrays differ in length.';
