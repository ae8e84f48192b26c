-- Enabled subscriptions that copy the queue but lack some of its tables, as they do after an upgrade that adds one.
create or replace function pgqueue._diagnose_subscriptions(out severity pgqueue.severity, out description text, out remedy text)
returns setof record
language plpgsql
stable
as $$
declare
	v_subscription name;
	v_table regclass;
	v_missing text[];
	v_filled text[];
	v_has_rows boolean;
begin
	select s.subname into v_subscription
	from pg_subscription_rel r
	join pg_subscription s on s.oid = r.srsubid
	where s.subenabled and r.srrelid = 'pgqueue.unique_lock'::regclass;
	if not found then
		return;
	end if;
	for v_table in
		select t.id from pgqueue._queue_tables() t
		where not exists (select from pg_subscription_rel r where r.srrelid in (t.id, t.root))
		order by t.id::text
	loop
		v_missing := v_missing || v_table::text;
		-- Rows that the upgrade wrote here would collide with the initial copy.
		execute format('select exists (select from %s)', v_table) into v_has_rows;
		if v_has_rows then
			v_filled := v_filled || v_table::text;
		end if;
	end loop;
	if v_missing is not null then
		return query
		select 'WARNING'::pgqueue.severity,
			format('Subscription %I does not replicate %s.', v_subscription, array_to_string(v_missing, ', ')),
			format('Once the publisher is upgraded and publishes them: %s`alter subscription %I refresh publication`',
				'`truncate ' || array_to_string(v_filled, ', ') || '`, then ', v_subscription);
	end if;
end
$$;
