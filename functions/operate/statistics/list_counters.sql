create or replace function pgqueue.list_counters(
	namespace text default null,
	include_pending boolean default null)
returns setof pgqueue.counters
language plpgsql
stable
parallel unsafe
security definer
set search_path = pg_catalog, pg_temp
{{ template "custom profile" }}
as $$
declare
	v_only text := pgqueue._authorized('list_counters', list_counters.namespace, null);
	v_declaring text[];
	v_namespace text;
	v_queues text[];
	v_names text[];
begin
	if v_only is null then
		v_declaring := array(select distinct y.namespace from pgqueue.task_type y where y.namespace >= '');
	end if;
	for v_namespace in select n collate "C" from pgqueue._namespaces(v_only) n union select unnest(v_declaring) order by 1 loop
		if list_counters.include_pending is not false then
			select array_agg(p.queue), array_agg(p.name) into v_queues, v_names
			from (select t.queue, t.name from pgqueue.task_live t where t.namespace = v_namespace group by t.queue, t.name) p;
		end if;
		return query
		select v_namespace collate "C", coalesce(c.queue, k.queue), coalesce(c.task_name, k.name), coalesce(c.successful_total, 0),
			coalesce(c.failed_total, 0), coalesce(c.lost_total, 0), coalesce(c.discarded_total, 0), coalesce(c.timed_total, 0),
			coalesce(c.waited_seconds_total, 0), coalesce(c.ran_seconds_total, 0)
		from (select o.* from pgqueue.counters o where o.namespace = v_namespace) c
		full join (
			select p.queue, p.name from unnest(v_queues, v_names) p (queue, name)
			union
			select coalesce(y.queue, 'default') collate "C", y.name from pgqueue.task_type y where y.namespace = v_namespace
		) k on k.queue = c.queue and k.name = c.task_name
		order by 2, 3;
	end loop;
end
$$;
comment on function pgqueue.list_counters is
'Returns the rows of the view counters, and a row of zeros for each declared or pending task type that has none yet. Prometheus needs that zero to see a counter''s first increase. It reads no archived tasks.
namespace: default all. include_pending: whether to read every pending task for its type; default true. An exporter that reads the view metrics_with_types has those types already.';
