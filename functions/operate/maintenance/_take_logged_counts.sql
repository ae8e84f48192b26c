-- Deletes the rows p_rows of count_log, and adds them to the totals and statistics. The caller must have locked the job 'archive'.
create or replace function pgqueue._take_logged_counts(p_namespace text, p_rows tid[], p_now timestamptz)
returns void
language plpgsql
volatile
as $$
declare
	v_tallies pgqueue._tally[];
	v_expired pgqueue._expiry_tally[];
begin
	with taken as (
		delete from pgqueue.count_log l where l.namespace = p_namespace and l.ctid = any (p_rows) returning l.tallies, l.expired
	)
	select (select array_agg(e.tally) from (select unnest(t.tallies) as tally from taken t) e),
		(select array_agg(e.tally) from (select unnest(t.expired) as tally from taken t) e)
	into v_tallies, v_expired;
	perform pgqueue._apply_tallies(p_namespace, v_tallies, p_now), pgqueue._count_expired(p_namespace, v_expired, p_now);
end
$$;
