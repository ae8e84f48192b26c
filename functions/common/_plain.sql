-- Is this one of the many requests that have nothing rare, such as a window or a delay, and keep all rules that can be checked without their type? This
-- is a quick check, together with _plain_extras. The others need a closer look, by _keeps_rules or _resolve.
-- p_rare: how many rare members it has. The members come one by one, because taking them out of a composite costs more than checking them.
create or replace function pgqueue._plain(
	p_namespace text, p_task_name text, p_queue text, p_active_key text, p_priority integer, p_max_attempts integer, p_payload jsonb, p_rare integer)
returns boolean
language sql
stable
parallel safe
as $$
select (octet_length(p_namespace) <@ int4range '[1,48]' and octet_length(p_task_name) <@ int4range '[1,200]' and p_rare = 0
	and concat(p_namespace, p_task_name, p_queue, p_active_key) !~ E'[\u0001-\u001f\u007f-\u009f]'
	-- These are optional, so null passes.
	and (octet_length(p_queue) <@ int4range '[1,200]' and p_queue <> '*' and octet_length(p_active_key) <@ int4range '[1,512]'
		and p_priority <@ int4range '[-100,100]' and p_max_attempts <@ int4range '[1,10000]'
		-- The text of a large value may be much larger still, see _size_error.
		and pg_column_size(p_payload #> '{}') <= 4000 and octet_length(p_payload::text) <= 1048576) is not false) is true
$$;
