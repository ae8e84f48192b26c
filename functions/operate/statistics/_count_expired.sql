-- Adds p_tallies, the counts of expired tasks that _log_expired wrote to count_log, to the column statistic.expired. The caller has locked
-- the archive job (see _lock_job), so the rows of statistic are never contended.
create or replace function pgqueue._count_expired(p_namespace text, p_tallies pgqueue._expiry_tally[], p_now timestamptz)
returns void
language plpgsql
strict
as $$
declare
	v_statistics constant pgqueue.statistic[] := array(
		select row(p_namespace, p.seconds, b.at, e.queue, e.name, 0, 0, 0, 0, null, null, sum(e.tasks))::pgqueue.statistic
		from unnest(p_tallies) e
		join pgqueue._periods(p_now) p on e.at >= p.kept_from and p.seconds > 1
		cross join lateral (select date_bin(p.seconds * interval '1 second', e.at, 'epoch') as at) b
		group by p.seconds, b.at, e.queue, e.name);
begin
	insert into pgqueue.statistic as s
	select n.* from unnest(v_statistics) n
	on conflict (namespace, seconds, at, queue, name) do update set expired = s.expired + excluded.expired;
end
$$;
