-- Gives back tasks that a claim has taken and that may not start: each waits for the resource key that stands at its place in p_keys. They keep their
-- attempts, their number and their place in the queue. Returns their ids.
create or replace function pgqueue._let_wait(p_namespace text, p_tasks pgqueue.claimed_task[], p_keys text[])
returns uuid[]
language plpgsql
volatile
as $$
declare
	v_ids uuid[];
begin
	with waiting as (
		update pgqueue.task t
		set status = 'READY', claimable = false, waits_for = pgqueue._key_wait(w.key), attempt = t.attempt - 1, lease_number = t.lease_number - 1, started_at = null, lease_id = null
		from (
			select k.key, o.place
			from rows from (unnest(p_keys), unnest(p_tasks)) k (key)
			cross join lateral (
				select u.ctid as place from pgqueue.task u where u.namespace = p_namespace and u.id = k.id limit 1
			) o
			where k.key is not null
		) w
		where t.namespace = p_namespace and t.ctid = w.place
		returning t.id
	)
	select coalesce(array_agg(w.id), '{}') into v_ids from waiting w;
	return v_ids;
end
$$;
