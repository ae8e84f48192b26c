-- Runs the jobs of _run_job that update or delete rows by ctid, and returns the number of changed rows. The caller has locked the rows,
-- unless its lock on the maintenance job already protects them.
create or replace function pgqueue._clean_up(p_namespace text, p_job text, p_places tid[])
returns bigint
language plpgsql
volatile
as $$
declare
	v_changed bigint;
begin
	if p_job = 'mark finished' then
		update pgqueue.task_live t set lease_id = pgqueue._no_lease() where t.namespace = p_namespace and t.ctid = any (p_places);
	elsif p_job = 'release kept' then
		update pgqueue.task_history t set kept_for = null where t.namespace = p_namespace and t.ctid = any (p_places);
	elsif p_job = 'delete windows' then
		delete from pgqueue.unique_window w where w.namespace = p_namespace and w.ctid = any (p_places);
	elsif p_job = 'delete keys' then
		-- A call that makes a settled task READY again locks its key's row first. These rows are now locked, so this second check is final.
		delete from pgqueue.unique_lock l
		where l.namespace = p_namespace and l.ctid = any (p_places)
			and (
				select true
				from unnest(l.task_id || l.beside) i (id)
				cross join lateral (
					select from pgqueue.task_live t
					where t.namespace = p_namespace and t.id = i.id and t.status in ('READY', 'RUNNING')
					limit 1
				) p
				limit 1) is null;
	elsif p_job = 'delete resource keys' then
		delete from pgqueue.resource_start s
		where s.namespace = p_namespace and s.ctid = any (array(
			select o.place
			from pgqueue.resource_key k
			cross join lateral (
				select r.ctid as place from pgqueue.resource_start r where r.namespace = p_namespace and r.key = k.key offset 0
			) o
			where k.namespace = p_namespace and k.ctid = any (p_places)));
		delete from pgqueue.resource_state s
		where s.namespace = p_namespace and s.ctid = any (array(
			select o.place
			from pgqueue.resource_key k
			cross join lateral (
				select r.ctid as place from pgqueue.resource_state r where r.namespace = p_namespace and r.key = k.key
				order by r.epoch desc limit 1
			) o
			where k.namespace = p_namespace and k.ctid = any (p_places)));
		delete from pgqueue.resource_key k where k.namespace = p_namespace and k.ctid = any (p_places);
	elsif p_job = 'delete rotations' then
		delete from pgqueue.rotation o where o.namespace = p_namespace and o.ctid = any (p_places);
	elsif p_job = 'delete leases' then
		delete from pgqueue.lease l where l.namespace = p_namespace and l.ctid = any (p_places);
	elsif p_job = 'delete statistics' then
		delete from pgqueue.statistic s where s.namespace = p_namespace and s.ctid = any (p_places);
	elsif p_job = 'delete totals' then
		delete from pgqueue.task_count c where c.namespace = p_namespace and c.ctid = any (p_places);
	elsif p_job = 'delete audit tasks' then
		delete from pgqueue.audit_task t where t.namespace = p_namespace and t.ctid = any (p_places);
	elsif p_job = 'delete audit parts' then
		delete from pgqueue.audit_part p where p.namespace = p_namespace and p.ctid = any (p_places);
	else
		raise exception using errcode = '42704', message = format('unknown maintenance job %s', p_job);
	end if;
	get diagnostics v_changed = row_count;
	return v_changed;
end
$$;
