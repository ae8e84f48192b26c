-- Returns a finding for each of the types that _diagnose_failures has found. A retry takes all FAILED and LOST tasks of its types, so the
-- findings count those too. If several types have permanent failures, a further finding comes first, and has one remedy for all of them.
create or replace function pgqueue._failure_findings(p_namespace text, p_types pgqueue._failing_type[])
returns setof pgqueue.finding
language plpgsql
stable
as $$
declare
	v_retry_remedy constant text := 'Fix the cause, then retry them: `%s`. To hold back pending tasks meanwhile: `%s`.';
	v_names constant text[] := array(select t.name from unnest(p_types) t where t.permanent > 0 order by t.name);
	v_at_least text := '';
	v_type pgqueue._failing_type;
	v_scope jsonb;
	v_first jsonb;
	v_pause jsonb;
	f pgqueue.finding := row('failures', 'WARNING', p_namespace, null, null, null)::pgqueue.finding;
begin
	if v_names <> '{}' then
		with unarchived as materialized (
			select o.name, o.status from pgqueue.task_live o where o.namespace = p_namespace and o.lease_id is not null
			order by o.lease_id desc limit {{ template "max scanned" }}
		), counted as materialized (
			select o.name, sum(o.tasks)::bigint as tasks
			from (
				select u.name, u.status, 1::bigint as tasks from unarchived u
				union all
				select c.name, c.status, c.tasks from pgqueue._archived c where c.namespace = p_namespace
			) o
			where o.status in ('FAILED', 'LOST') and o.name = any (v_names)
			group by o.name
		)
		select array_agg(row(t.name, t.failed, t.attempted, t.permanent, t.unretried, t.error,
				(select c.tasks from counted c where c.name = t.name))::pgqueue._failing_type order by t.ordinality),
			case when (select count(*) from unarchived) = {{ template "max scanned" }} then 'at least ' else '' end
		into p_types, v_at_least
		from unnest(p_types) with ordinality t;
	end if;
	if cardinality(v_names) > 1 then
		v_scope := jsonb_build_object('task_names', v_names);
		v_first := pgqueue._action(p_namespace, 'retry', v_scope || '{"statuses": ["FAILED", "LOST"]}');
		v_pause := pgqueue._action(p_namespace, 'pause', v_scope);
		select format('In all, %s%s tasks of %s failing types are FAILED or LOST: %s.', v_at_least, sum(t.total), count(*),
			string_agg(format('%s (%s)', t.name, t.total), ', ' order by t.total desc, t.name))
		into f.description
		from unnest(p_types) t
		where t.total is not null;
		f.remedy := format(v_retry_remedy, v_first ->> 'statement', v_pause ->> 'statement');
		f.actions := jsonb_build_array(v_first, v_pause);
		return next f;
	end if;
	foreach v_type in array coalesce(p_types, '{}') loop
		v_scope := jsonb_build_object('task_names', array[v_type.name]);
		v_pause := pgqueue._action(p_namespace, 'pause', v_scope);
		f.description := format('%s of the last %s tasks of type %s failed, %s of them permanently. %sMost common error: %s', v_type.failed,
			v_type.attempted, v_type.name, v_type.permanent,
			case when v_type.total > v_type.permanent then format('In all, %s%s are FAILED or LOST. ', v_at_least, v_type.total) end,
			v_type.error);
		if v_type.permanent > 0 then
			v_first := pgqueue._action(p_namespace, 'retry', v_scope || '{"statuses": ["FAILED", "LOST"]}');
			f.remedy := case when cardinality(v_names) = 1
				then format(v_retry_remedy, v_first ->> 'statement', v_pause ->> 'statement') end;
		else
			v_first := pgqueue._action(p_namespace, 'list', v_scope || jsonb_build_object('statuses',
				case when v_type.unretried then array['RETRYING', 'DISCARDED'] else array['RETRYING'] end));
			f.remedy := format('`%s` lists the %s are retried automatically. To hold the type back meanwhile: `%s`.',
				v_first ->> 'statement',
				case when v_type.unretried
					then 'waiting, superseded and expired tasks and their last errors. Fix the cause; the waiting ones'
					else 'waiting tasks and their last errors. Fix the cause; they' end,
				v_pause ->> 'statement');
		end if;
		f.actions := jsonb_build_array(v_first, v_pause);
		if pgqueue._suggests_outage(v_type.error) is not true then
			f.remedy := concat_ws(' ', f.remedy, 'If payloads are wrong, correct them with edit_task.');
			f.actions := f.actions || pgqueue._action(p_namespace, 'edit', v_scope || '{"statuses": ["FAILED", "LOST", "RETRYING"]}');
		end if;
		return next f;
	end loop;
end
$$;
