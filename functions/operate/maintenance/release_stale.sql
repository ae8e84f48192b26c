create or replace function pgqueue.release_stale(
	max_keys integer default null,
	namespace text default null)
returns bigint
language plpgsql
volatile
parallel unsafe
security definer
set search_path = pg_catalog, pg_temp
{{ template "indexed profile" }}
as $$
declare
	v_max integer := coalesce(release_stale.max_keys, 10000);
	v_namespace text;
	v_total bigint := 0::bigint;
begin
	if v_max < 1 then
		raise exception using errcode = '22023', message = format('max_keys is %s, it must be positive', v_max);
	end if;
	for v_namespace in select n from pgqueue._namespaces(pgqueue._authorized('release_stale', release_stale.namespace, null)) n loop
		v_total := v_total + (pgqueue._release_stale(v_namespace, v_max)).keys;
	end loop;
	return v_total;
end
$$;
comment on function pgqueue.release_stale is
'Deletes active key rows whose task has finished or been deleted, the state of resource keys unused for an hour, and fair scheduling cursors unused for 30 days. This only saves space, since those keys are already free. Returns the number of active key rows deleted. Does not wait for locks.
max_keys: the number of keys to check per namespace, starting at a random key; default 10000. namespace: default all. Errors: 22023 bad argument.';
