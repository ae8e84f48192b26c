-- Looks at all requests of a batch: which of them have an answer already, and which id and key each would get.
-- An id is p_id (12 bytes) followed by a number (4 bytes) that goes up by one from item to item. So ids sort as the items do, and tasks that are due
-- at the same time are claimed in that order. Where the number begins depends on p_id, because people tell tasks apart by the ends of their ids.
--
-- resolved: no request needs a closer look at its type or its arguments. exact: some request needs the exact way. refused: some request is refused.
-- free: true for each request that has no answer yet. answers: the receipts of the others, which are refused or meet a pending task that holds their
-- key.
-- unclear: some request has neither an answer nor its key.
create or replace function pgqueue._batch_look(
	p_namespace text, p_requests pgqueue._request[], p_id bytea, out resolved boolean, out exact boolean, out refused boolean,
	out ids uuid[], out lock_keys uuid[], out free boolean[], out answers pgqueue.receipt[], out unclear boolean)
returns record
language plpgsql
volatile
as $$
declare
	v_members uuid[];
	v_latest boolean[];
	v_grouped boolean[];
	v_keyed boolean;
	v_held pgqueue.receipt[];
	v_begin integer := get_byte(p_id, 9) << 22 | get_byte(p_id, 10) << 14 | get_byte(p_id, 11) << 6;
	v_names text[] := array(select distinct r.task_name from unnest(p_requests) r);
	v_typed boolean := exists (select from pgqueue.task_type y where y.namespace = p_namespace and y.name = any (v_names));
begin
	select bool_and(i.resolved), bool_or(i.latest or num_nonnulls((i.r).window_key, (i.r).window_length) > 0), bool_or(i.refused), array_agg(i.id), array_agg(i.lock_key),
		array_agg(not i.refused), array_agg(pgqueue._numbered(i.refusal, i.ordinal)) filter (where i.refused),
		array_agg(i.latest), array_agg((i.r).grouped is true), count(i.lock_key) > 0, false
	into resolved, exact, refused, ids, lock_keys, free, answers, v_latest, v_grouped, v_keyed, unclear
	from (
		select q.*, case when q.resolved and not q.refused then pgqueue._lock_key((q.r).task_name, pgqueue._active_key(p_namespace, q.r)) end as lock_key
		from (
			select r, r.refusal, (r.refusal).error_code is not null as refused, r.on_duplicate is not distinct from 'LATEST' as latest, r.ordinal,
				coalesce(r.resolved, false) or not v_typed and pgqueue._in_order(p_namespace, r) as resolved,
				encode(p_id || int4send(v_begin + r.ordinal), 'hex')::uuid as id
			from unnest(p_requests) r
			offset 0
		) q
		offset 0
	) i;
	if v_keyed then
		select array_agg(free[h.ordinal] and not k.held), array_agg(h.receipt) filter (where k.held),
			bool_or(not k.held and h.key is not null and h.task_id is distinct from ids[h.ordinal]), array_agg(h.task_id) filter (where k.held and v_grouped[h.ordinal])
		into free, v_held, unclear, v_members
		from pgqueue._holders(p_namespace, lock_keys) h
		cross join lateral (select h.pending and not v_latest[h.ordinal] and h.task_id <> ids[h.ordinal] as held) k;
		if refused then
			answers := array(select a from unnest(answers || v_held) a order by a.ordinal);
		else
			answers := v_held;
		end if;
	end if;
	-- Existing tasks that join a group must outlive this transaction. Above READ COMMITTED every request passes the gate, which pins them.
	if v_members is not null and current_setting('transaction_isolation') in ('read committed', 'read uncommitted') then
		if not pgqueue._pin_tasks(p_namespace, v_members) then
			select l.* into resolved, exact, refused, ids, lock_keys, free, answers, unclear from pgqueue._batch_look(p_namespace, p_requests, p_id) l;
		end if;
	end if;
end
$$;
