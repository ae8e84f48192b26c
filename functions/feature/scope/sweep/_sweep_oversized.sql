-- Visits the next resource keys that have oversized tasks, and unblocks the tasks that fit their key's current rate.
create or replace function pgqueue._sweep_oversized(p_sweep pgqueue._sweep)
returns pgqueue._sweep
language plpgsql
volatile
as $$
declare
	s alias for p_sweep;
	v_keys text[];
	v_batch record;
begin
	if not s.searching then
		return s;
	end if;
	v_keys := pgqueue._oversized_keys(s.namespace, s.cursors ->> 'oversized', {{ template "keys per step" }});
	s.cursors := s.cursors - 'oversized';
	if v_keys is not null then
		s.cursors := s.cursors || jsonb_build_object('oversized', v_keys[{{ template "keys per step" }}]);
		v_batch := pgqueue._run_batch(s.namespace, 'release oversized', v_keys, s.now);
		s.woken := s.woken || v_batch.woken;
		if v_batch.more then
			s.next_due := least(s.next_due, {{ template "after a missed wake-up" }});
		end if;
	end if;
	return s;
end
$$;
