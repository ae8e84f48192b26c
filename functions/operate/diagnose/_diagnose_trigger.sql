-- Reports that the trigger for deferred notifications (see _notify) has been dropped or disabled. Distributed tables have none.
create or replace function pgqueue._diagnose_trigger()
returns setof pgqueue._database_finding
language plpgsql
stable
as $$
declare
	v_needed constant boolean := current_setting('max_prepared_transactions') <> '0';
	v_enabled boolean;
begin
	select g.tgenabled in ('O', 'A') into v_enabled from pg_trigger g
	where g.tgrelid = 'pgqueue.deferred_notification'::regclass and g.tgname = 'notify_at_commit';
	if v_enabled or pgqueue._distributed() then
		return;
	elsif v_enabled is null then
		return next row('notify_trigger', case when v_needed then 'CRITICAL' else 'WARNING' end, null,
			'The trigger notify_at_commit is missing: if max_prepared_transactions is above 0, calls that wake a worker fail.',
			'`create constraint trigger notify_at_commit after insert on pgqueue.deferred_notification initially deferred '
			'for each row execute function ' || 'pgqueue._notify_at_commit'::regproc::text || '()`')::pgqueue._database_finding;
	else
		return next row('notify_trigger', 'WARNING', null,
			'The trigger notify_at_commit is disabled: if max_prepared_transactions is above 0, workers find some tasks only by polling.',
			'`alter table pgqueue.deferred_notification enable trigger notify_at_commit`')::pgqueue._database_finding;
	end if;
end
$$;
