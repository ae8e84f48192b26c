-- Looks once for due tasks of a queue and claims them, in the way that the session's transaction and its last looks call for.
create or replace function pgqueue._claim_from(
	p_namespace text, p_queue text, p_lease_id uuid, p_task_names text[], p_floor integer, p_limit integer, p_now timestamptz)
returns pgqueue._claimed
language plpgsql
volatile
as $$
declare
	v_setting constant text := pgqueue._position_setting(p_namespace, p_queue);
	v_walked bigint;
	v_claimed pgqueue._claimed;
begin
	if current_setting('transaction_isolation') <> 'read committed' then
		return pgqueue._claim_strictly(p_namespace, p_queue, p_lease_id, p_task_names, p_floor, p_limit, p_now, v_setting);
	elsif current_setting(v_setting, true) <> '' then
		return pgqueue._claim_onward(p_namespace, p_queue, p_lease_id, p_task_names, p_floor, p_limit, p_now, v_setting);
	end if;
	v_walked := pg_stat_get_xact_tuples_returned('pgqueue.task_claim_idx'::regclass);
	v_claimed := pgqueue._claim_queue(p_namespace, p_queue, p_lease_id, p_task_names, p_floor, p_limit, p_now);
	-- If this look walked over many index entries of tasks that are gone, which the session's statistics count too, note it,
	-- and the next claim goes through _claim_onward.
	if pg_stat_get_xact_tuples_returned('pgqueue.task_claim_idx'::regclass) - v_walked > 500 + 2 * cardinality(v_claimed.tasks) then
		perform set_config(v_setting, 'none', false);
	end if;
	return v_claimed;
end
$$;
