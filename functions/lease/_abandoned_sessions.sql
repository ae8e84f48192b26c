-- See list_abandoned_sessions.
create or replace function pgqueue._abandoned_sessions(p_namespace text, p_now timestamptz)
returns integer[]
language plpgsql
stable
as $$
declare
	v_ids uuid[];
	v_lengths interval[];
begin
	-- _end_lease may have set the length to 0. A lease that its worker has closed around a locked task has no expiry.
	select array_agg(l.id), array_agg(e.length) into v_ids, v_lengths
	from pgqueue.lease l
	cross join lateral (select greatest(l.length, l.lost_at - l.renewed_at) as length) e
	where l.namespace = p_namespace and case
		when l.closed_at is not null then l.lost_at is not null and p_now - l.closed_at < e.length + interval '10 minutes'
		else coalesce(coalesce(l.expires_at, l.lost_at) <= p_now, p_now - l.renewed_at > interval '1 minute') end;
	if v_ids is null then
		return null;
	end if;
	perform pg_stat_clear_snapshot();
	return array(
		select distinct k.pid
		from pg_locks k
		join unnest(v_ids, v_lengths) l (id, length)
			on right(replace(l.id::text, '-', ''), 16) = lpad(to_hex(k.classid::bigint), 8, '0') || lpad(to_hex(k.objid::bigint), 8, '0')
		join pg_stat_activity a on a.pid = k.pid and a.datname = current_database()
		where k.locktype = 'advisory' and k.objsubid = 1 and k.pid <> pg_backend_pid()
			and (p_now - a.xact_start < l.length) is not true);
end
$$;
