-- Validates the on_failure argument of declare_task. Raises an error unless p_on_failure is a declared type, and following on_failure from
-- type to type never leads back to p_task_name. If p_on_failure differs from the type's stored value, it locks all of the namespace's task
-- types.
create or replace function pgqueue._check_on_failure(p_namespace text, p_task_name text, p_on_failure text)
returns void
language plpgsql
volatile
as $$
declare
	v_chain text[] := array[p_task_name];
	v_next text := p_on_failure;
begin
	perform from pgqueue.task_type y
	where y.namespace = p_namespace and y.name = p_task_name and y.on_failure = p_on_failure
	for no key update;
	if found then
		return;
	end if;
	-- Serialize changes, because two concurrent declarations could each add half of a loop. Above READ COMMITTED, the later declaration
	-- fails with 40001.
	perform from pgqueue.task_type y where y.namespace = p_namespace order by y.name for no key update;
	while v_next is not null loop
		if v_next = any (v_chain) then
			raise exception using errcode = '22023',
				message = format('on_failure would form a loop: %s', array_to_string(v_chain || v_next, ' -> ')),
				hint = 'To remove a type''s failure task, declare it with on_failure => ''''.';
		end if;
		v_chain := v_chain || v_next;
		select y.on_failure into v_next from pgqueue.task_type y where y.namespace = p_namespace and y.name = v_chain[cardinality(v_chain)];
		if not found then
			raise exception using errcode = '22023',
				message = format('on_failure is %s, which is not a declared task type', to_jsonb(v_chain[cardinality(v_chain)])),
				hint = 'Declare it first with pgqueue.declare_task().';
		end if;
	end loop;
end
$$;
