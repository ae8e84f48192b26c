-- Tells which of several new tasks can take the positions of the locked tasks that they replace, so that those of each sequence still run
-- in the given order. Once one goes to the end of a sequence, so do the later ones.
-- p_task_ids: the task that each replaces, or null. p_keys: its sequence key, or null. kept: the result for each, or null for none.
-- overtaken_id: a task whose replacement goes to the end of the same sequence, behind a later task that is not replaced. Usually null.
create or replace function pgqueue._kept_positions(
	p_namespace text, p_task_ids uuid[], p_keys text[], out kept boolean[], out overtaken_id uuid)
returns record
language plpgsql
stable
as $$
declare
	v_keys uuid[];
	v_numbers bigint[];
begin
	if array_remove(p_keys, null) = '{}' then
		return;
	end if;
	select array_agg(k.kept order by k.ordinal), array_agg(k.key order by k.ordinal),
		array_agg(case when not k.kept then k.number end order by k.ordinal)
	into kept, v_keys, v_numbers
	from (
		select a.ordinal, a.key, a.number, bool_and(a.ascends) over (partition by a.key order by a.ordinal) as kept
		from (
			select i.ordinal, s.key, e.number,
				e.number is not null and (e.number > lag(e.number) over (partition by s.key order by i.ordinal)) is not false as ascends
			from unnest(p_task_ids, p_keys) with ordinality i (id, key, ordinal)
			cross join lateral (select pgqueue._sequence_id(i.key)) s (key)
			left join lateral {{ template "entry of" "i.id" }} e on e.key = s.key
		) a
	) k;
	if array_remove(v_numbers, null) <> '{}' then
		select f.id into overtaken_id
		from (
			select distinct on (i.key) i.key, i.number, i.id from unnest(v_keys, v_numbers, p_task_ids) i (key, number, id)
			where i.number is not null
			order by i.key, i.number
		) f
		cross join lateral (
			select n.task_id from pgqueue.sequence_entry n
			where n.namespace = p_namespace and n.key = f.key and n.number > f.number and (n.task_id is not null) is true
			order by n.number
			offset 0
		) l
		where l.task_id not in (select unnest(array_remove(p_task_ids, null)))
		order by f.id
		limit 1;
	end if;
end
$$;
