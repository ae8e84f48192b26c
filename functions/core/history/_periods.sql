-- Returns the lengths, in seconds, of the periods for which pgqueue.statistic has rows. The one-second periods are used only for the
-- last-minute gauges of the view pgqueue.metrics.
-- kept_from: the start of the oldest period of that length that is still kept.
create or replace function pgqueue._periods(p_now timestamptz)
returns table (seconds integer, kept_from timestamptz)
language sql
stable
as $$
select s, case when s = 1 then p_now - interval '2 minutes' else date_bin('24 hours', p_now - interval '720 hours', 'epoch') end
from unnest(array[1, 60, 3600, 86400]) s
offset 0
$$;
