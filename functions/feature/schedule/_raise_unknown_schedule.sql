-- Raises the error for a schedule name that does not exist.
create or replace function pgqueue._raise_unknown_schedule(p_name text)
returns void
language plpgsql
as $$
begin
	raise exception using errcode = 'PQ009', message = format('there is no schedule %s', coalesce(pgqueue._excerpt(to_jsonb(p_name)),
		'null')),
		hint = 'List schedules with pgqueue.list_schedules().';
end
$$;
