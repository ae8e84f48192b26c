-- Returns the error receipt for a key that could name the tasks p_task_ids, whose keys are stored as p_keys.
create or replace function pgqueue._ambiguous_key(p_task_name text, p_what text, p_key text, p_task_ids uuid[], p_keys text[])
returns pgqueue.receipt
language sql
stable
parallel safe
as $$
select pgqueue._error_receipt('PQ009',
	format('ambiguous key: %s %s of task %s could name task %s; %s', p_what, p_key, to_jsonb(p_task_name),
		(select string_agg(format('%s (key %s)', i.id, i.key), ' or ' order by i.ordinal)
		from unnest(p_task_ids, p_keys) with ordinality i (id, key, ordinal)),
		case when p_what = 'active_key' then 'select one by its ID' else 'in SQL, forget_window takes the ID of one as task_id' end),
	jsonb_build_object('cause', 'ambiguous_key', 'task_ids', p_task_ids, 'keys', p_keys))
$$;
