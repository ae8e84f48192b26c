create or replace function pgqueue.declare_scope(
	key text,
	capacity integer default null,
	rate integer default null,
	per interval default null,
	namespace text default null)
returns void
language plpgsql
volatile
parallel unsafe
security definer
set search_path = pg_catalog, pg_temp
as $$
declare
	v_namespace text := pgqueue._authorized('declare_scope', declare_scope.namespace);
	v_error text := coalesce(
		-- The row * (see _limits) can be removed, but not declared.
		case when declare_scope.key = '*' and num_nonnulls(declare_scope.capacity, declare_scope.rate) = 0 then pgqueue._name_error('namespace', v_namespace, 48)
			else pgqueue._scope_error(v_namespace, declare_scope.key) end,
		case
			when declare_scope.capacity not between 0 and 1000 then format('capacity is %s, it must be from 0 to 1000', declare_scope.capacity)
			when declare_scope.rate not between 1 and 1000000 then format('rate is %s, it must be from 1 to 1000000', declare_scope.rate)
			when num_nonnulls(declare_scope.rate, declare_scope.per) = 1 then 'rate and per come together, as in rate => 100, per => ''1 minute'''
		end,
		pgqueue._length_error('per', declare_scope.per));
begin
	if v_error is not null then
		raise exception using errcode = '22023', message = v_error;
	end if;
	insert into pgqueue.scope as s (namespace, key, capacity, rate, per)
	values (v_namespace, declare_scope.key, declare_scope.capacity, declare_scope.rate, declare_scope.per)
	on conflict on constraint scope_pkey do update
	set capacity = excluded.capacity, rate = excluded.rate, per = excluded.per;
	delete from pgqueue.scope s
	where s.namespace = v_namespace and s.key = declare_scope.key and num_nonnulls(s.capacity, s.rate, s.closed_until) = 0;
end
$$;
comment on function pgqueue.declare_scope is
'Says how many tasks with a resource key may run at once, and how many may start within a time. Tasks get their resource keys from enqueue and declare_task. The limits replace those declared before and hold at once, for all workers; tasks that run go on. Of a key without limits one task runs at a time.
key: a resource key such as tenant:42, or a class such as tenant:*, which is every key that begins with tenant:, each for itself. What the declaration of a key leaves out comes from that of its class.
capacity: how many may run at once, 0 to 1000; default 1, or 1000 where there is a rate. rate, per: how many may start within any time of this length, retries included, as in rate => 100, per => ''1 minute''. With neither capacity nor rate the declaration is removed; for the key *, that ends the exemption from limits which an upgrade from schema 3 sets. namespace: default ''default''.
Errors: 22023 bad argument.';
