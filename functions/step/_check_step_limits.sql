-- Raises an error if a task may not have this many steps or signals (p_what), or this many bytes in them.
create or replace function pgqueue._check_step_limits(p_what text, p_count bigint, p_bytes bigint)
returns void
language plpgsql
stable
as $$
begin
	if p_count > 1000 then
		raise exception using errcode = '22023', message = format('a task can have at most 1000 %s', p_what),
			hint = 'Continue the work in a new task.';
	elsif p_bytes > 16777216 then
		raise exception using errcode = '22023',
			message = format('the task''s %s would have %s bytes in total, at most 16777216 are allowed', p_what, p_bytes),
			hint = 'Store large values elsewhere, and pass a reference.';
	end if;
end
$$;
