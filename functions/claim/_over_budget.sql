-- Counts the tasks after the first p_starting against a budget of p_bytes. ids: the first task that exceeds it and all later ones; null if all fit.
create or replace function pgqueue._over_budget(
	p_tasks pgqueue.claimed_task[], p_starting integer, p_bytes bigint, out ids uuid[], out bytes_left bigint)
returns record
language plpgsql
stable
as $$
declare
	v_task pgqueue.claimed_task;
begin
	bytes_left := p_bytes - pg_column_size(p_tasks);
	if bytes_left >= 0 then
		perform from (select unnest(p_tasks) as task) t
		where coalesce(pg_column_compression((t.task).payload), pg_column_compression((t.task).metadata)) is not null
		limit 1;
		if not found then
			return;
		end if;
	end if;
	bytes_left := p_bytes;
	foreach v_task in array p_tasks[greatest(p_starting, 0) + 1:] loop
		if bytes_left >= 0 then -- the empty path returns a value uncompressed
			bytes_left := bytes_left - coalesce(pg_column_size(v_task.payload #> '{}'), 0) - coalesce(pg_column_size(v_task.metadata #> '{}'), 0);
		end if;
		if bytes_left < 0 then
			ids := ids || v_task.id;
		end if;
	end loop;
end
$$;
