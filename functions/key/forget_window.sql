create or replace function pgqueue.forget_window(
	task_name text,
	window_key text,
	namespace text default null)
returns boolean
language plpgsql
volatile
parallel unsafe
security definer
set search_path = pg_catalog, pg_temp
set enable_seqscan = off
as $$
declare
	v_namespace text := pgqueue._authorized('forget_window', forget_window.namespace);
begin
	delete from pgqueue.unique_window w
	where w.namespace = v_namespace
		and w.key = pgqueue._window_key(forget_window.task_name, forget_window.window_key);
	if not found then
		return false;
	end if;
	perform pgqueue._audit(v_namespace, 'forget_window',
		jsonb_build_object('task_name', forget_window.task_name, 'window_key', forget_window.window_key));
	return true;
end
$$;
comment on function pgqueue.forget_window is
'Expires a window early, so the next enqueue with its key is a new request. The task is not changed. Returns whether the window existed.';
