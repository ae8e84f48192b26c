-- Whether maintenance has deferred archiving and pruning until an old snapshot ends. See _defer_cleanup.
create or replace function pgqueue._cleanup_deferred(p_namespace text)
returns boolean
language plpgsql
stable
as $$
declare
	v_position text;
begin
	select c.position into v_position from pgqueue.chore c where c.namespace = p_namespace and c.name = 'snapshot';
	return (v_position::jsonb ? 'waiting') is true;
end
$$;
