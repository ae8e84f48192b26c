create or replace function pgqueue.expand_id(
	ending text,
	namespace text default null)
returns uuid
language plpgsql
stable
parallel unsafe
security definer
set search_path = pg_catalog, pg_temp
{{ template "lookup profile" }}
as $$
declare
	v_namespace text := pgqueue._authorized('expand_id', expand_id.namespace);
	v_ending text := lower(expand_id.ending collate "C");
	v_ids uuid[] := array(
		select t.id from pgqueue.task t where t.namespace = v_namespace and right(t.id::text, length(v_ending)) = v_ending limit 2);
begin
	if cardinality(v_ids) = 2 then
		raise exception using errcode = '22023', message = format('ending is %s, which matches more than one task ID', v_ending),
			hint = 'Use a longer suffix.';
	elsif cardinality(v_ids) = 0 then
		raise exception using errcode = 'PQ008',
			message = format('unknown task: there is no task whose id ends with %s in namespace %s', coalesce(left(v_ending, 100), 'null'),
				pgqueue._excerpt(to_jsonb(v_namespace))),
			hint = 'It may have been pruned, or belong to another namespace.';
	end if;
	return v_ids[1];
end
$$;
comment on function pgqueue.expand_id is
'Expands an ID suffix to the full task ID. Eight digits are usually enough. Suffixes are used because tasks created together share a prefix. Scans every task ID in the namespace. Errors: PQ008 no such task, 22023 the suffix is ambiguous.';
