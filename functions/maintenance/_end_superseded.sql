-- For the sweep: finds tasks that follow one which runs no longer (see _supersede), and wakes them. Where that one would be tried again, it is discarded,
-- because the other has newer data. freed: there were some. woken: the queues to notify.
create or replace function pgqueue._end_superseded(p_namespace text, p_now timestamptz, out freed boolean, out woken text[])
returns record
language plpgsql
volatile
as $$
declare
	v_waits text[];
	v_again tid[];
	v_ended pgqueue._ended_task[];
begin
	select array_agg(f.waits_for) into v_waits
	from (
		select distinct t.waits_for
		from pgqueue.task t
		where t.namespace = p_namespace and t.waits_for >= 'task ' and t.waits_for < 'task!' and t.status = 'READY'
	) f
	left join lateral (
		select t.status from pgqueue.task t where t.namespace = p_namespace and t.id = substring(f.waits_for from 6)::uuid limit 1
	) p on true
	where p.status is distinct from 'RUNNING';
	freed := v_waits is not null;
	if freed then
		v_again := array(
			select t.place
			from unnest(v_waits) w
			cross join lateral (
				select u.ctid as place from pgqueue.task u
				where u.namespace = p_namespace and u.id = substring(w from 6)::uuid and u.status = 'READY'
				limit 1
				for update skip locked
			) t);
		with again as (
			update pgqueue.task t
			set status = 'DISCARDED', claimable = false, finished_at = p_now
			where t.namespace = p_namespace and t.ctid = any (v_again)
			returning pgqueue._gives_back(t.id, t.status, t.lock_key, t.resource_keys, t.grouped) as ended
		)
		select array_agg(a.ended) into v_ended from again a;
		woken := array(select q from pgqueue._ended(p_namespace, v_ended) q);
		v_waits := array(
			select w from unnest(v_waits) w
			where not exists (
				select from pgqueue.task t where t.namespace = p_namespace and t.id = substring(w from 6)::uuid and t.status in ('READY', 'RUNNING')));
		woken := woken || array(select q from pgqueue._wake(p_namespace, v_waits) q);
	end if;
end
$$;
