-- Up to schema 46, the template of a sequence, resource or fairness key kept the trailing zeros of a number. New tasks do not share such a
-- key, so this step names those of pending, failed or lost tasks, and of limits, costs, weights and pauses. It reads 10,000 tasks
-- per call, in the namespaces that have such templates. The position is the namespace, the last task, and the first 21 keys.
--
-- It cannot convert them: a running task holds its keys, and two sequences have no common order.
declare
	v_namespace text := p_position ->> 0;
	v_after uuid := (p_position ->> 1)::uuid;
	v_keys text[] := array(select jsonb_array_elements_text(p_position -> 2));
	v_found text[];
	v_ids uuid[];
begin
	if v_after is null then
		select min(y.namespace) into v_namespace
		from pgqueue.task_type y
		where y.namespace > coalesce(v_namespace, '') and num_nonnulls(y.sequence_key, y.fairness_key, y.resource_keys) > 0;
		return case when v_namespace is not null then jsonb_build_array(v_namespace, pgqueue._min_id_at('epoch'), '[]'::jsonb) end;
	end if;
	select (array_agg(t.id order by t.id))[10000], array_agg(t.id) filter (where t.status not in ('SUCCESSFUL', 'DISCARDED') and t.keys like '%.%0%')
	into v_after, v_ids
	from (
		select o.id, o.status, array_to_string(array[o.sequence_key, o.fairness_key] || o.resource_keys, ' ') as keys
		from pgqueue.task o where o.namespace = v_namespace and o.id > v_after order by o.id limit 10000
	) t;
	select array_agg(k.key) into v_found
	from unnest(v_ids) i (id)
	cross join lateral (
		select o.name, o.payload, array[o.sequence_key, o.fairness_key] || o.resource_keys as keys from pgqueue.task o
		where o.namespace = v_namespace and o.id = i.id
		limit 1
	) t
	cross join lateral (
		select array[o.sequence_key, o.fairness_key] || o.resource_keys as templates from pgqueue.task_type o
		where o.namespace = v_namespace and o.name = t.name
		limit 1
	) y
	cross join lateral unnest(t.keys) k (key)
	where k.key like '%.%0' and pgqueue._written_key(y.templates, rtrim(rtrim(k.key, '0'), '.'), t.payload) = k.key;
	if v_after is null then
		v_found := v_found || array(
			select s.key::text
			from (
				select o.key from pgqueue.scope o where o.namespace = v_namespace
				union select jsonb_object_keys(o.resource_costs) from pgqueue.task_type o where o.namespace = v_namespace
				union select o.key from pgqueue.fairness_weight o where o.namespace = v_namespace
				union select o.key from pgqueue.pause o where o.namespace = v_namespace and o.kind = 'fairness'
			) s
			where s.key like '%.%0' and exists (
				select from pgqueue.task_type y
				cross join lateral unnest(y.fairness_key || y.resource_keys) p (pattern)
				where y.namespace = v_namespace and p.pattern like '%{%' and starts_with(s.key, split_part(p.pattern, '{', 1))
					and substr(s.key, strpos(p.pattern, '{')) ~ '^-?[0-9]+[.][0-9]+$'));
	end if;
	v_keys := array(select distinct k collate "C" from unnest(v_keys || v_found) k order by 1 limit 21);
	if v_after is null and v_keys <> '{}' then
		perform set_config('pgqueue.upgrade_notes', concat(current_setting('pgqueue.upgrade_notes', true), format(
			E'In namespace %s, tasks or settings have the keys %s%s. New tasks get these keys without the trailing zeros of the number, so '
			'they do not wait for those tasks, and those settings do not apply to them. Hold back the new tasks until the old ones have '
			'finished, and declare each limit, cost, weight or pause again without the zeros.\n',
			to_jsonb(v_namespace), to_jsonb(v_keys[:20]), case when v_keys[21] is not null then ' and more' end)), true);
	end if;
	return jsonb_build_array(v_namespace, v_after, v_keys);
end
