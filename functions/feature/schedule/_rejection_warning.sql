-- Returns a line for a worker's log about the schedules that keep being rejected, or null. It names the three that began to fail last.
create or replace function pgqueue._rejection_warning(p_namespace text)
returns text
language plpgsql
stable
as $$
declare
	v_named text;
	v_others bigint;
begin
	select string_agg(format('schedule %s cannot enqueue its task (%s)', to_jsonb(r.name::text), left(r.error, 500)), '; ' order by r.name),
		max(r.total) - count(*)
	into v_named, v_others
	from (
		select s.name, s.error, count(*) over () as total
		from pgqueue.schedule s
		where s.namespace = p_namespace and s.due_at is not null and s.errors >= {{ template "repeated rejections" }}
		order by s.failing_since desc nulls last, s.name
		limit 3
	) r;
	return regexp_replace(v_named, '[[:cntrl:]]', ' ', 'g')
		|| case when v_others > 0 then format('; and %s more (pgqueue schedules)', v_others) else '' end;
end
$$;
