-- Decides which keyless children of duplicates are duplicates too (Q56). A child's *work* is its parent's work, its type and its payload,
-- and that of a keyed task is its key. A child has the rank of its parent (see _replacements). If all its parents are duplicates, it is:
-- - a duplicate, if some higher rank has at least as many tasks with its work as its own rank;
-- - otherwise passed over, and so no duplicate, if a task of a higher rank has succeeded with its parent's work, and nothing is in doubt;
-- - otherwise an undecided duplicate, which is neither retried nor discarded.
--
-- p_parents: the keyed duplicates. p_edges: to each child from all its parents. p_selected: as for _newer_requests.
-- duplicates: for each duplicate child by ID, the task that takes the place of its keyed ancestor. undecided, passed_over: sets of
-- those children.
create or replace function pgqueue._duplicate_children(
	p_namespace text, p_parents pgqueue.duplicate_explanation[], p_edges pgqueue.wait_edge[], p_selected uuid[], p_now timestamptz,
	out duplicates jsonb, out undecided jsonb, out passed_over jsonb)
returns record
language plpgsql
stable
as $$
declare
	v_tasks jsonb := pgqueue._replacements(p_namespace, p_parents); -- gains their descendants that have the work of one of the children
	v_parents jsonb; -- the duplicates so far by ID, each with its work, rank, replacement and keeps
	v_decided jsonb := '{}'::jsonb;
	v_edges pgqueue.wait_edge[];
	v_children jsonb;
	v_spawned jsonb;
begin
	duplicates := '{}'::jsonb;
	undecided := '{}'::jsonb;
	passed_over := '{}'::jsonb;
	select jsonb_object_agg(p.task_id, jsonb_build_object('replacement', coalesce(p.holder_id, p.newer_id))) into v_parents
	from unnest(p_parents) p;
	select jsonb_object_agg(t ->> 'id', t || (v_parents -> (t ->> 'id'))) into v_parents
	from jsonb_array_elements(v_tasks) t
	where v_parents ? (t ->> 'id');

	loop -- once for each generation
		select array_agg(c.edge) into v_edges
		from (
			select e as edge, bool_and(v_parents ? e.task_id::text) over (partition by e.awaited_id) as of_duplicates
			from unnest(p_edges) e
			where not v_decided ? e.awaited_id::text
		) c
		where c.of_duplicates;
		exit when v_edges is null;

		with asked as (
			select e.awaited_id as id, p.work, p.rank, p.replacement, p.keeps
			from unnest(v_edges) e
			cross join lateral jsonb_to_record(v_parents -> e.task_id::text) p (work text, rank bigint, replacement uuid, keeps boolean)
		), parents as (
			select distinct o.id, o.work, o.rank, o.status, null::uuid as replacement, false as asked
			from jsonb_to_recordset(v_tasks) o (id uuid, work text, rank bigint, status text)
			union all
			select a.id, a.work, a.rank, null, a.replacement, true from asked a
		), children as (
			select a.id, a.work as parent_work, a.rank, a.replacement, true as asked, false as parent_succeeded, a.keeps from asked a
			union all
			-- These are all children of the parents and their replacements. A replacement without children has a row too.
			select m.task_id, r.work, r.rank, null, false, r.status = 'SUCCESSFUL', r.status in ('READY', 'RUNNING')
			from (select o.*, min(o.rank) filter (where o.asked) over (partition by o.work) as lowest from parents o) r
			left join lateral (
				select g.task_id
				from pgqueue.step s
				cross join lateral (
					select o.task_id from pgqueue.group_member o
					where o.namespace = p_namespace and o.group_id between s.group_id and s.group_id
					order by o.group_id
					offset 0
				) g
				where s.namespace = p_namespace and s.task_id = r.id and s.kind = 'CHILDREN' and s.until is null
				offset 0
			) m on true
			where not r.asked and r.rank >= r.lowest
		), counted as (
			select c.*, t.status, t.name, t.encoded, t.work,
				greatest(count(*) filter (where c.asked) over identical, count(*) filter (where not c.asked) over identical) as spawned,
				count(*) filter (where t.counts and not c.asked) over identical as counting
			from children c
			left join lateral (
				select o.status, o.name, o.payload ? {{ template "envelope mark" }} as encoded,
					-- The pattern keeps strings as they are, and removes the trailing zeros of fractions, so that 10.0 equals 10.
					encode(pgqueue._sha256(jsonb_build_array(c.parent_work, o.name, regexp_replace(pgqueue._comparable(o.payload)::text,
						E'("(?:[^"\\\\]|\\\\.)*")|([.][0-9]*[1-9])0*|[.]0+', E'\\1\\2', 'g'))), 'base64') as work,
					o.status = 'SUCCESSFUL' or o.status <> 'DISCARDED' and not pgqueue._past_expiry(o.expires_at, p_now)
						or c.id in (select unnest(p_selected)) as counts
				from pgqueue.task o
				where o.namespace = p_namespace and o.id = c.id
				limit 1
			) t on true
			window identical as (partition by t.work, c.rank)
		), compared as (
			select c.id, c.work, c.rank, c.replacement, c.asked, c.status,
				max(c.counting) over later >= c.spawned as respawned,
				max(c.rank) filter (where c.parent_succeeded) over siblings > c.rank as finished,
				-- A pending replacement may yet spawn the child, or one of its descendants.
				c.keeps or max(c.rank) filter (where c.keeps and not c.asked) over siblings > c.rank as keeps,
				-- Any later task with the work rules out a retry, even if there are too few, or it is DISCARDED or has expired.
				count(*) over later > 0
					-- A child that has been deleted may have had the same payload.
					or max(c.rank) filter (where c.id is not null and c.status is null) over siblings > c.rank
					-- So may a plain child if this one is encoded, and the reverse.
					or c.rank < case when c.encoded then max(c.rank) filter (where not c.encoded) over of_type
						else max(c.rank) filter (where c.encoded) over of_type end as doubtful,
				bool_or(c.asked) over (partition by c.work) as needed
			from counted c
			window siblings as (partition by c.parent_work), of_type as (partition by c.parent_work, c.name),
				later as (partition by c.work order by c.rank desc groups between unbounded preceding and 1 preceding)
		)
		select (
			select jsonb_object_agg(d.id, jsonb_build_object('work', d.work, 'rank', d.rank, 'replacement', d.replacement,
				'duplicate', d.duplicate, 'respawned', d.respawned, 'keeps', d.keeps))
			from (
				select distinct on (c.id) c.id, c.work, c.rank, c.replacement, bool_and(c.respawned is true) over edges as respawned,
					bool_and(c.finished is not true or c.keeps is true or c.doubtful is true) over edges as duplicate,
					bool_or(c.keeps) over edges as keeps
				from compared c
				where c.asked
				window edges as (partition by c.id)
				order by c.id, c.rank desc, c.work
			) d
		), (
			select jsonb_agg(jsonb_build_object('id', c.id, 'work', c.work, 'rank', c.rank, 'status', c.status))
			from compared c
			where c.needed and not c.asked
		)
		into v_children, v_spawned;

		v_decided := v_decided || v_children;
		select passed_over || coalesce(jsonb_object_agg(c.key, true), '{}') into passed_over
		from jsonb_each(v_children) c
		where c.value -> 'duplicate' = 'false';
		v_tasks := v_tasks || coalesce(v_spawned, '[]');
		select v_parents || coalesce(jsonb_object_agg(c.key, c.value), '{}'),
			duplicates || coalesce(jsonb_object_agg(c.key, c.value -> 'replacement'), '{}'),
			undecided || coalesce(jsonb_object_agg(c.key, true) filter (where c.value -> 'respawned' = 'false'), '{}')
		into v_parents, duplicates, undecided
		from jsonb_each(v_children) c
		where c.value -> 'duplicate' = 'true';
	end loop;
end
$$;
