-- Appends tallies (see _new_tally) to count_log, from which maintenance later adds them to the statistics. Queries of the statistics also
-- read count_log, so their counts are exact as soon as the caller commits.
create or replace function pgqueue._log_tallies(p_namespace text, p_tallies pgqueue._tally[])
returns void
language plpgsql
strict
as $$
declare
	v_now timestamptz := pgqueue._now();
	v_id uuid := pgqueue._new_id(v_now);
begin
	insert into pgqueue.count_log (namespace, id, tallies) values (p_namespace, v_id, p_tallies);
end
$$;
