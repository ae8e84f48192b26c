-- How many tasks with a resource key have started within the time that its rate is for, and the first of these starts. A caller whose time is so old
-- that starts may have been forgotten since (_note_starts) must not start any: for it there are more than any rate allows.
create or replace function pgqueue._starts(p_namespace text, p_key text, p_per interval, p_now timestamptz, out tasks integer, out since timestamptz)
returns record
language plpgsql
stable
strict
as $$
begin
	select case when max(a.at) > p_now + p_per then 2147483647 else coalesce(sum(s.tasks), 0)::integer end, min(a.at) into tasks, since
	from pgqueue.resource_start s
	-- started_at was rounded up for the period of that time, which may have been much longer than today's.
	cross join lateral (select least(s.started_at, s.last_at) as at) a
	where s.namespace = p_namespace and s.key = p_key and s.started_at > p_now - p_per and a.at > p_now - p_per;
end
$$;
