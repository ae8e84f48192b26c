-- Reports two problems of an enabled logical replication subscription to pgqueue's tables:
-- - The subscription omits some of the tables, as it does after an upgrade that adds a table.
-- - The initial copy of a table is blocked, because the subscriber's table already has rows.
create or replace function pgqueue._diagnose_subscriptions(out severity pgqueue.severity, out description text, out remedy text)
returns setof record
language plpgsql
stable
as $$
declare
	v_subscription name;
	v_table record;
	v_has_rows boolean;
	v_missing text[];
	v_missing_with_rows text[];
	v_colliding text[];
begin
	select s.subname into v_subscription
	from pg_subscription_rel r
	join pg_subscription s on s.oid = r.srsubid
	where s.subenabled and r.srrelid = 'pgqueue.unique_lock'::regclass;
	if not found then
		return;
	end if;
	-- Visit each pgqueue table that is not subscribed to, or whose initial copy has not committed yet. In the second case, srsubstate is
	-- 'i' (initialize) or 'd' (copying data).
	for v_table in
		select t.id, t.id::text as name, r.srrelid is null as missing
		from pgqueue._queue_tables() t
		left join pg_subscription_rel r on r.srrelid in (t.id, t.root)
		where r.srrelid is null or r.srsubstate in ('i', 'd')
		order by name
	loop
		execute format('select exists (select from %s)', v_table.id) into v_has_rows;
		if v_table.missing then
			v_missing := v_missing || v_table.name;
		end if;
		if v_has_rows and v_table.missing then
			v_missing_with_rows := v_missing_with_rows || v_table.name;
		elsif v_has_rows then
			v_colliding := v_colliding || v_table.name;
		end if;
	end loop;
	if v_missing is not null then
		return query
		select 'WARNING'::pgqueue.severity,
			format('Subscription %I does not replicate %s.', v_subscription, array_to_string(v_missing, ', ')),
			format('Once the publisher is upgraded and publishes them: %s`alter subscription %I refresh publication`. Then run doctor.',
				'`truncate ' || array_to_string(v_missing_with_rows, ', ') || '`, then ', v_subscription);
	end if;
	if v_colliding is not null then
		return query
		select 'WARNING'::pgqueue.severity,
			format('Subscription %I cannot copy the publisher''s rows into %s, which already has rows.', v_subscription,
				array_to_string(v_colliding, ', ')),
			format('To replace them with the publisher''s: `truncate %s`', array_to_string(v_colliding, ', '));
	end if;
end
$$;
