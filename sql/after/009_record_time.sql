-- Records the time of the upgrade that introduced archiving, in a chore row named 'upgrade' for each namespace. For an hour after that
-- time, diagnose does not warn about unarchived tasks (see _diagnose_maintenance). A logical replication subscriber skips this step,
-- because it receives the publisher's rows.
declare
	v_now timestamptz := pgqueue._now();
	v_namespace text;
begin
	if pgqueue._is_subscriber() then
		return null;
	end if;
	select min(t.namespace) into v_namespace from pgqueue.task_live t where t.namespace > coalesce(p_position #>> '{}', '');
	if v_namespace is not null then
		insert into pgqueue.chore (namespace, name, due_at)
		values (v_namespace, 'upgrade', case when pgqueue._require_primary_key('pgqueue.chore') then v_now end)
		on conflict do nothing;
	end if;
	return to_jsonb(v_namespace);
end
