-- Runs one bounded step of group maintenance: it deletes a batch of rows from group_check, and passes their task IDs to _advance_groups,
-- together with a batch of UNTRACKED members (see _insert_members). With p_search, it also searches for pending members whose task was
-- deleted manually.
-- p_after: where that search resumes, as the JSON of a _membership. p_substitute: see _lock_job.
-- woken: the queues to notify. unfinished: more work is ready. last_member: the p_after for the next step.
create or replace function pgqueue._sweep_groups(
	p_namespace text, p_after text, p_substitute boolean, p_search boolean, out woken text[], out unfinished boolean, out last_member text)
returns record
language plpgsql
volatile
as $$
declare
	v_after pgqueue._membership := jsonb_populate_record(
		row('00000000-0000-0000-0000-000000000000', '-infinity', '00000000-0000-0000-0000-000000000000')::pgqueue._membership,
		case when p_after like '{%' then p_after::jsonb else '{}' end);
	v_now timestamptz := pgqueue._now();
	v_first_id uuid := pgqueue._min_id_at(v_now);
	v_skipped_checks constant bigint := pgqueue._failure_offset(p_namespace, 'group checks');
	v_skipped_members constant bigint := pgqueue._failure_offset(p_namespace, 'group members');
	v_checks record;
	v_untracked uuid[];
	v_deleted uuid[];
	v_last pgqueue._membership;
	v_members uuid[];
	v_batch record;
begin
	with taken as (
		delete from pgqueue.group_check c
		where c.namespace = p_namespace and c.ctid = any (array(
			select o.ctid from pgqueue.group_check o where o.namespace = p_namespace
			order by o.task_id desc, o.id desc offset v_skipped_checks limit 1000 for update skip locked))
		returning c.task_id, c.as_member
	)
	select array_agg(k.task_id) filter (where k.as_member) as members, array_agg(k.task_id) filter (where not k.as_member) as groups,
		count(*) as taken
	into v_checks
	from taken k;
	v_untracked := array(
		select m.task_id
		from pgqueue.group_member m
		where m.namespace = p_namespace and m.state = 'UNTRACKED'
		order by m.group_id desc, m.joined_at desc, m.task_id desc
		offset v_skipped_members
		limit 1000);
	last_member := p_after;
	if p_search then
		select array_agg(m.task_id) filter (where t.id is null), (array_agg(m.group_id))[1000], (array_agg(m.joined_at))[1000],
			(array_agg(m.task_id))[1000]
		into v_deleted, v_last.group_id, v_last.joined_at, v_last.task_id
		from (
			select o.group_id, o.joined_at, o.task_id
			from pgqueue.group_member o
			where o.namespace = p_namespace and o.state = 'PENDING'
				and (o.group_id, o.joined_at, o.task_id) > (v_after.group_id, v_after.joined_at, v_after.task_id)
			order by o.group_id, o.joined_at, o.task_id
			limit 1000
		) m
		left join lateral (select o.id from pgqueue.task o where o.namespace = p_namespace and o.id = m.task_id limit 1) t on true;
		last_member := case when v_last.task_id is not null then to_jsonb(v_last)::text end;
	end if;
	-- Shuffle the members. Otherwise a member of very many groups could come first in every step, and use up the budget of _advance_groups.
	select array_agg(m.id order by random()) into v_members
	from (select distinct u from unnest(v_checks.members || v_untracked || v_deleted) u) m (id);
	v_batch := pgqueue._run_batch(p_namespace, 'advance groups', (v_members || v_checks.groups)::text[], v_now, p_substitute,
		array(select 1 from unnest(v_members)) || array(select 0 from unnest(v_checks.groups)));
	woken := v_batch.woken;
	unfinished := v_batch.more;
	if v_batch.failed <> '{}' then
		perform pgqueue._defer_group_check(p_namespace, array(select unnest(v_batch.failed::uuid[]) intersect select unnest(v_members)),
			true),
			pgqueue._defer_group_check(p_namespace, array(select unnest(v_batch.failed::uuid[]) intersect select unnest(v_checks.groups)),
				false);
	end if;
	perform pgqueue._save_failure_offset(p_namespace, 'group checks', v_skipped_checks, v_checks.taken = 1000,
			(select count(*) from unnest(v_checks.members || v_checks.groups) i where i::text = any (v_batch.failed))),
		pgqueue._save_failure_offset(p_namespace, 'group members', v_skipped_members, cardinality(v_untracked) = 1000,
			(select count(*) from unnest(v_untracked) i where i::text = any (v_batch.failed)));
	if v_checks.taken = 1000 and not unfinished then
		-- A check whose group was locked has been put back in group_check. If that happened to the whole batch, report no more
		-- work, because repeating the step immediately would be a busy loop.
		select count(*) < 1000 into unfinished
		from unnest(v_checks.members || v_checks.groups) i (id)
		cross join lateral (
			select from pgqueue.group_check c where c.namespace = p_namespace and c.task_id = i.id and c.id >= v_first_id limit 1
		) c;
	end if;
end
$$;
