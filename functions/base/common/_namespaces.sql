-- Returns the namespaces that a maintenance call processes: p_namespace or, if that is null, every namespace that has rows in one of the
-- tables below. Callers process one namespace at a time, because Citus shards the tables by namespace (see "Citus" in README.md).
create or replace function pgqueue._namespaces(p_namespace text)
returns setof text
language plpgsql
stable
as $$
declare
	v_end constant text := repeat(chr(1114111), 64); -- sorts after every namespace
	v_namespace text := '';
	v_next text;
begin
	if p_namespace is not null then
		return next p_namespace;
		return;
	end if;
	loop
		-- A loose index scan: each subquery finds its table's next namespace in the primary key index, without reading the rows in between.
		select min(n.namespace) into v_next
		from (
			(select t.namespace from pgqueue.task_live t where t.namespace > v_namespace order by t.namespace limit 1)
			union all
			(select c.namespace from pgqueue.count_log c where c.namespace > v_namespace order by c.namespace limit 1)
			union all
			(select c.namespace from pgqueue.task_count c where c.namespace > v_namespace order by c.namespace limit 1)
			union all
			(select l.namespace from pgqueue.lease l where l.namespace > v_namespace order by l.namespace limit 1)
			union all
			(select k.namespace from pgqueue.unique_lock k where k.namespace > v_namespace order by k.namespace limit 1)
			union all
			(select s.namespace from pgqueue.schedule s where s.namespace > v_namespace order by s.namespace limit 1)
			union all
			(select w.namespace from pgqueue.unique_window w where w.namespace > v_namespace order by w.namespace limit 1)
		) n;
		-- A namespace in the history has counts too, unless it was edited by hand. The upper bound saves passing its pruned tasks' entries.
		select t.namespace into v_namespace from pgqueue.task_history t
		where t.namespace > v_namespace and t.namespace < coalesce(v_next, v_end)
		order by t.namespace limit 1;
		v_namespace := coalesce(v_namespace, v_next);
		exit when v_namespace is null;
		return next v_namespace;
	end loop;
end
$$;
