-- Runs one bounded step of group maintenance, by calling _advance_groups for a batch of each of the following:
-- - The tasks and groups that other calls have queued in the table group_check. Their rows are deleted from that table.
-- - Members in the state UNTRACKED (see _insert_members).
-- - In a searching step, PENDING members whose task was deleted manually. Each step searches the next 1000 PENDING members for these.
create or replace function pgqueue._sweep_groups(p_sweep pgqueue._sweep, p_time_limit interval)
returns pgqueue._sweep
language plpgsql
volatile
as $$
declare
	s alias for p_sweep;
	v_namespace constant text := s.namespace;
	v_after pgqueue._membership := jsonb_populate_record(
		row('00000000-0000-0000-0000-000000000000', '-infinity', '00000000-0000-0000-0000-000000000000')::pgqueue._membership,
		coalesce(s.cursors -> 'groups', '{}'));
	v_now timestamptz := pgqueue._now();
	v_first_id uuid := pgqueue._min_id_at(v_now);
	v_skipped_checks constant bigint := pgqueue._failure_offset(v_namespace, 'group checks');
	v_skipped_members constant bigint := pgqueue._failure_offset(v_namespace, 'group members');
	v_checks record;
	v_untracked uuid[];
	v_deleted uuid[];
	v_last pgqueue._membership;
	v_members uuid[];
	v_batch record;
	v_unfinished boolean;
begin
	with taken as (
		delete from pgqueue.group_check c
		where c.namespace = v_namespace and c.ctid = any (array(
			select o.ctid from pgqueue.group_check o where o.namespace = v_namespace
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
		where m.namespace = v_namespace and m.state = 'UNTRACKED'
		order by m.group_id desc, m.joined_at desc, m.task_id desc
		offset v_skipped_members
		limit 1000);
	if s.searching then
		select array_agg(m.task_id) filter (where t.id is null), (array_agg(m.group_id))[1000], (array_agg(m.joined_at))[1000],
			(array_agg(m.task_id))[1000]
		into v_deleted, v_last.group_id, v_last.joined_at, v_last.task_id
		from (
			select o.group_id, o.joined_at, o.task_id
			from pgqueue.group_member o
			where o.namespace = v_namespace and o.state = 'PENDING'
				and (o.group_id, o.joined_at, o.task_id) > (v_after.group_id, v_after.joined_at, v_after.task_id)
			order by o.group_id, o.joined_at, o.task_id
			limit 1000
		) m
		left join lateral (select o.id from pgqueue.task o where o.namespace = v_namespace and o.id = m.task_id limit 1) t on true;
		s.cursors := case when v_last.task_id is null then s.cursors - 'groups'
			else s.cursors || jsonb_build_object('groups', to_jsonb(v_last)) end;
	end if;
	-- Shuffle the members. _advance_groups processes only a limited number of memberships per call. In a fixed order, a task that belongs
	-- to very many groups could come first in every call and use up that limit, starving the other members.
	select array_agg(m.id order by random()) into v_members
	from (select distinct u from unnest(v_checks.members || v_untracked || v_deleted) u) m (id);
	v_batch := pgqueue._run_batch(v_namespace, 'advance groups', (v_members || v_checks.groups)::text[], v_now, s.substitute,
		array(select 1 from unnest(v_members)) || array(select 0 from unnest(v_checks.groups)), p_time_limit => p_time_limit);
	s.woken := s.woken || v_batch.woken;
	v_unfinished := v_batch.more;
	if v_batch.failed <> '{}' then
		perform pgqueue._defer_group_check(v_namespace, array(select unnest(v_batch.failed::uuid[]) intersect select unnest(v_members)),
			true),
			pgqueue._defer_group_check(v_namespace, array(select unnest(v_batch.failed::uuid[]) intersect select unnest(v_checks.groups)),
				false);
	end if;
	perform pgqueue._save_failure_offset(v_namespace, 'group checks', v_skipped_checks, v_checks.taken = 1000,
			(select count(*) from unnest(v_checks.members || v_checks.groups) i where i::text = any (v_batch.failed))),
		pgqueue._save_failure_offset(v_namespace, 'group members', v_skipped_members, cardinality(v_untracked) = 1000,
			(select count(*) from unnest(v_untracked) i where i::text = any (v_batch.failed)));
	if v_checks.taken = 1000 and not v_unfinished then
		-- A full batch was taken from group_check, so more rows may be left. However, if _advance_groups cannot process an item, for
		-- example because another transaction has locked the group, it inserts that item into group_check again. If that happened to the
		-- whole batch, report no more work, because repeating the step immediately would be a busy loop.
		select count(*) < 1000 into v_unfinished
		from unnest(v_checks.members || v_checks.groups) i (id)
		cross join lateral (
			select from pgqueue.group_check c where c.namespace = v_namespace and c.task_id = i.id and c.id >= v_first_id limit 1
		) c;
	end if;
	s.unfinished := s.unfinished or v_unfinished;
	return s;
end
$$;
