-- Returns whether an earlier transaction has called this function for p_operation in the last 20 to 30 seconds, and has committed.
-- A call that is cancelled can record nothing, so this is how _run_slices learns that its calls are not being cancelled.
create or replace function pgqueue._committed_lately(p_namespace text, p_operation text)
returns boolean
language plpgsql
volatile
as $$
declare
	v_name constant text := 'slices of ' || p_operation;
	v_now constant timestamptz := pgqueue._now();
	v_until constant timestamptz := v_now + interval '30 seconds';
	v_xid constant text := pg_current_xact_id()::text;
	v_due timestamptz;
	v_first_xid text; -- the first transaction after the last gap
begin
	select c.due_at, c.position into v_due, v_first_xid
	from pgqueue.chore c
	where c.namespace = p_namespace and c.name between v_name and v_name
	order by c.name desc
	limit 1;
	if (v_due between v_now and v_until) is not true then
		v_first_xid := v_xid;
	end if;
	if (v_due between v_now + interval '20 seconds' and v_until) is not true then
		if (pgqueue._lock_job(p_namespace, v_name, 'infinity')).name is not null then
			update pgqueue.chore c set due_at = v_until, position = v_first_xid where c.namespace = p_namespace and c.name = v_name;
		end if;
	end if;
	return v_first_xid <> v_xid;
end
$$;
