create or replace function pgqueue.resume_queue(
	queue text,
	namespace text default null)
returns void
language plpgsql
volatile
parallel unsafe
security definer
set search_path = pg_catalog, pg_temp
set enable_seqscan = off
as $$
declare
	v_namespace text := pgqueue._authorized('resume_queue', resume_queue.namespace);
begin
	update pgqueue.queue q
	set paused_at = null
	where q.namespace = v_namespace and q.name = resume_queue.queue and q.paused_at is not null;
	if found then
		perform pgqueue._notify(v_namespace, q) from unnest(array[resume_queue.queue, '*']) q;
		perform pgqueue._audit(v_namespace, 'resume_queue', jsonb_build_object('queue', resume_queue.queue));
	end if;
end
$$;
comment on function pgqueue.resume_queue is
'Resumes a paused queue and wakes its workers. Does nothing if the queue is not paused.';
