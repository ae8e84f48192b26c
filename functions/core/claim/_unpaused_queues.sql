-- Returns those of p_queues that are not paused, sorted and without duplicates.
create or replace function pgqueue._unpaused_queues(p_namespace text, p_queues text[])
returns text[]
language plpgsql
stable
as $$
begin
	return array(
		select n.name
		from (select distinct u.name collate "C" as name from unnest(p_queues) u (name)) n
		where (
			select q.paused_at from pgqueue.queue q where q.namespace = p_namespace and q.name between n.name and n.name
			order by q.name desc limit 1) is null
		order by n.name);
end
$$;
