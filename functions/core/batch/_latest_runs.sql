-- Finds the runs among the requests of a batch that have no receipt. A run is consecutive LATEST requests of one active key, of which the
-- last overwrites all that the others would write (see _replace_tasks), and which would get the same receipt.
-- firsts, lasts: for each request, the ordinals of the first and the last of its run. Any other request is a run by itself.
create or replace function pgqueue._latest_runs(
	p_requests pgqueue._request[], p_receipts pgqueue.receipt[], out firsts integer[], out lasts integer[])
returns record
language plpgsql
stable
as $$
begin
	perform from unnest(p_requests) r where r.on_duplicate = 'LATEST' limit 1;
	if not found then
		return;
	end if;
	select array_agg(c.first order by c.ordinal), array_agg(c.last order by c.ordinal) into firsts, lasts
	from (
		select b.ordinal, b.first, max(b.ordinal) over (partition by b.first) as last
		from (
			select a.ordinal, max(a.ordinal) filter (where a.starts) over (partition by a.lock_key order by a.ordinal) as first
			from (
				select i.ordinal, i.lock_key,
					(i.options = lag(i.options) over (partition by i.lock_key order by i.ordinal)) is not true as starts
				from (
					select (u.r).ordinal, (u.r).lock_key,
						case when (u.receipt).ordinal is null and (u.r).on_duplicate = 'LATEST' and (u.r).lock_key is not null
							and num_nonnulls((u.r).window_hash, (u.r).awaits, (u.r).requested_at, (u.r).expires_at, (u.r).own_spellings) = 0
						then row((u.r).task_name, (u.r).queue, (u.r).priority, (u.r).run_after, (u.r).delay, (u.r).delay_at_most,
							(u.r).scheduled_at, (u.r).fairness_key, (u.r).sequence_key, (u.r).grouped)::text end as options
					from (select unnest(p_requests), unnest(p_receipts)) u (r, receipt)
				) i
			) a
		) b
	) c;
end
$$;
