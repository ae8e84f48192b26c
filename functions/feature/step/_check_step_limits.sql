-- Raises an error if the number of a task's steps or signals (p_count) or their total size (p_bytes) exceeds the limit per task. p_what:
-- 'steps' or 'signals', for the message.
create or replace function pgqueue._check_step_limits(p_what text, p_count bigint, p_bytes bigint)
returns void
language plpgsql
stable
as $$
begin
	if p_count > {{ template "max steps" }} then
		raise exception using errcode = '22023', message = format('a task can have at most 1000 %s', p_what),
			hint = 'Continue the work in a new task.';
	elsif p_bytes > {{ template "max step bytes" }} then
		raise exception using errcode = '22023',
			message = format('the task''s %s would have %s bytes in total, at most 16777216 are allowed', p_what, p_bytes),
			hint = 'Store large values elsewhere, and pass a reference.';
	end if;
end
$$;
