-- Validates the on_failure argument of declare_task, which names the task type to enqueue when a task of type p_task_name fails. Raises an
-- error if p_on_failure is not a declared type, or if the chain of on_failure settings that starts there leads back to p_task_name. If
-- p_on_failure differs from the stored setting, the function locks all rows of the namespace in task_type.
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
	-- Lock all task types to serialize changes. Otherwise, two concurrent declarations could form a loop that neither of them sees, such as
	-- A -> B and B -> A. At REPEATABLE READ or SERIALIZABLE, the later declaration fails with a serialization error (40001).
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
				message = format('on_failure is %s, which is not a declared task type',
					pgqueue._excerpt(to_jsonb(v_chain[cardinality(v_chain)]))),
				hint = 'Declare it first with pgqueue.declare_task().';
		end if;
	end loop;
end
$$;
