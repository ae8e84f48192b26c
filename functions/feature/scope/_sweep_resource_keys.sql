-- Unblocks the tasks that wait for a resource key which has free slots again. A searching step visits the next 1000 keys that have waiting
-- tasks. The other steps revisit the keys that the last search found, which _wake_step saves in the row 'search' of the table chore.
create or replace function pgqueue._sweep_resource_keys(p_sweep pgqueue._sweep)
returns pgqueue._sweep
language plpgsql
volatile
as $$
declare
	s alias for p_sweep;
	v_namespace constant text := s.namespace;
	v_keys text[];
	v_batch record;
begin
	if s.searching then
		v_keys := array(select k from pgqueue._waiting_keys(v_namespace, s.cursors ->> 'resource keys', 1000) k);
		s.cursors := s.cursors || jsonb_build_object('resource keys', v_keys[1000]);
		s.found := v_keys;
	else
		select c.position::text[] into v_keys from pgqueue.chore c where c.namespace = v_namespace and c.name = 'search';
	end if;
	v_batch := pgqueue._run_batch(v_namespace, case when s.searching then 'wake' else 'wake from floors' end, v_keys, s.now);
	s.woken := s.woken || v_batch.woken;
	-- opens_at: when a key that is blocked by its rate limit or by close_scope becomes available.
	s.next_due := least(s.next_due, v_batch.opens_at - s.now);
	if s.cursors ->> 'resource keys' is not null then
		s.more := true;
		s.next_due := least(s.next_due, interval '0.5 seconds');
	elsif v_batch.more then
		s.next_due := least(s.next_due, {{ template "after a missed wake-up" }});
	end if;
	return s;
end
$$;
