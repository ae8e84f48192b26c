create or replace function pgqueue.list_audit(
	action text default null,
	actor text default null,
	since timestamptz default null,
	before uuid default null,
	max_entries integer default null,
	namespace text default null,
	id uuid default null)
returns setof pgqueue.audit_entry
language plpgsql
stable
parallel unsafe
security definer
set search_path = pg_catalog, pg_temp
{{ template "indexed profile" }}
as $$
declare
	v_namespace text := pgqueue._authorized('list_audit', list_audit.namespace);
	v_max constant integer := coalesce(list_audit.max_entries, 100);
	v_since constant timestamptz := coalesce(list_audit.since, '-infinity');
	v_first constant uuid := pgqueue._min_id_at(date_trunc('milliseconds', v_since));
	v_before uuid := coalesce(list_audit.before, 'ffffffff-ffff-ffff-ffff-ffffffffffff');
	v_remaining bigint := v_max::bigint;
	v_listed bigint;
	v_ids uuid[];
begin
	if v_max not between 1 and 1000 then
		raise exception using errcode = '22023', message = format('max_entries is %s, it must be from 1 to 1000', v_max);
	end if;
	loop
		if list_audit.id is null then
			v_ids := pgqueue._find_audit_parts(v_namespace, list_audit.actor, list_audit.action, v_first, v_before, v_max);
		else
			v_ids := array(select p.id from pgqueue._audit_parts(v_namespace, list_audit.id) p order by p.id limit 1);
		end if;
		-- An entry of the audit log can consist of several parts, which are the rows of audit_part with the same key. List each entry once,
		-- under the ID of its oldest part. Its task count and end time are computed from all its parts.
		return query
		select h.id, h.started_at, s.ended_at, h.role_name, h.login_name, h.actor::text, h.action::text, h.reason, h.selection,
			case when s.count > 1 then h.arguments - 'copy_id' else h.arguments end, -- each task has its own, in list_audit_tasks
			s.count, (select t.task_id from pgqueue.audit_task t
				where t.namespace = v_namespace and t.part_id = h.id order by t.number limit 1)
		from (
			select p.*
			from unnest(v_ids) i (id)
			cross join lateral (select o.* from pgqueue.audit_part o where o.namespace = v_namespace and o.id = i.id limit 1) p
			where p.started_at >= v_since and p.id < v_before and p.action = coalesce(list_audit.action, p.action)
				and p.actor is not distinct from coalesce(list_audit.actor, p.actor)
				and p.id = (
					select o.id from pgqueue.audit_part o
					where o.namespace = v_namespace and o.key between p.key and p.key
					order by o.key, o.id limit 1)
			order by p.id desc
			limit v_remaining
		) h
		cross join lateral (
			select sum(p.count + coalesce(l.number, 0))::bigint as count, max(coalesce(l.acted_at, p.started_at)) as ended_at
			from (
				select o.id, o.count, o.started_at from pgqueue.audit_part o
				where o.namespace = v_namespace and o.key between h.key and h.key
				order by o.key offset 0
			) p
			left join lateral (
				select t.number, t.acted_at from pgqueue.audit_task t
				where t.namespace = v_namespace and t.part_id = p.id
				order by t.number desc limit 1
			) l on true
		) s
		order by h.id desc;
		get diagnostics v_listed = row_count;
		v_remaining := v_remaining - v_listed;
		exit when v_remaining = 0 or cardinality(v_ids) < v_max or list_audit.id is not null;
		v_before := v_ids[v_max];
	end loop;
end
$$;
comment on function pgqueue.list_audit is
'Lists the audit log, newest first: one entry per action of an operator, however many tasks it changed. The count of a bulk action that is still running grows as its transactions commit. See docs/operate/audit.md.
action: only calls of this function, such as discard. actor: only this actor''s entries. since: only entries that started at or after this time. before: the ID of the last entry of the previous page. max_entries: 1 to 1000; default 100. id: only this entry.
namespace: default ''default''. The empty string selects the actions on the whole database, which are grants for all namespaces.
Errors: 22023 bad max_entries.';
