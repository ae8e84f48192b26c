{{- /* However frequent the openings are, all keys get a visit this often. */ -}}
{{- $visitEvery := "interval '0.5 seconds'" -}}
{{- /* Searches take at most 5% of the time, because other keys' openings wait for them. Quick ones can run with every visit. */ -}}
{{- $searchPause := "least(greatest(20 * (pgqueue._now() - v_began), interval '0.45 seconds'), interval '30 seconds')" -}}
{{- /* How long visits stay frequent after an offer. Longer tasks lose little to the usual pause. */ -}}
{{- $followFor := "interval '1 second'" -}}
-- Wakes the tasks whose resource key has gained free capacity without an outcome, or whose wake-up an outcome has missed.
--
-- A searching step visits the next keys that have wait lists. The other steps revisit the keys that the last search found, which
-- _wake_step saves in the row 'search' of the table chore. For the keys that reopen soonest, the cursor "openings" has that time. A
-- step that runs because of such a time visits only the keys that are due, so a rate costs the same however many other keys have wait
-- lists.
create or replace function pgqueue._sweep_resource_keys(p_sweep pgqueue._sweep)
returns pgqueue._sweep
language plpgsql
volatile
as $$
declare
	s alias for p_sweep;
	v_namespace constant text := s.namespace;
	v_openings jsonb := s.cursors -> 'openings';
	v_keys text[] := array(select o.key from jsonb_each_text(v_openings) o where o.value::timestamptz <= s.now order by o.key);
	v_visited_at constant timestamptz := (s.cursors ->> 'keys visited')::timestamptz;
	v_visiting constant boolean := v_keys = '{}' or s.now - v_visited_at not between interval '0' and {{ $visitEvery }};
	v_pause constant interval := (s.cursors ->> 'next list search')::timestamptz - s.now;
	v_searching constant boolean := v_visiting and s.searching and (v_pause > interval '0' and v_pause < interval '1 minute') is not true;
	v_began constant timestamptz := pgqueue._now();
	v_listed text[];
	v_batch record;
	v_next timestamptz;
	v_frequent_until timestamptz := (s.cursors ->> 'frequent visits until')::timestamptz;
begin
	if v_visiting and s.searching then
		v_listed := array(
			select k from pgqueue._waiting_keys(v_namespace, s.cursors ->> 'resource keys', {{ template "keys per step" }}) k);
		s.cursors := s.cursors || jsonb_build_object('resource keys', v_listed[{{ template "keys per step" }}]);
	else
		select c.position::text[] into v_listed from pgqueue.chore c where c.namespace = v_namespace and c.name = 'search';
	end if;
	s.found := v_listed;
	if v_visiting then
		v_keys := array(select unnest(v_keys) union select unnest(v_listed) order by 1);
	end if;
	if v_keys = '{}' and v_openings is null then
		return s;
	end if;
	v_batch := pgqueue._run_batch(v_namespace,
		case when v_searching then 'search wait lists' when v_visiting then 'check wait lists' else 'wake' end, v_keys, s.now);
	s.woken := s.woken || v_batch.woken;
	-- After an offer, the key may be full at the next step. But outcomes cannot always pass the front of its list (see _wake_past_front).
	v_frequent_until := case when v_batch.changed > 0 then s.now + {{ $followFor }} else v_frequent_until end;
	select jsonb_object_agg(o.key, o.at), min(o.at) into v_openings, v_next
	from (
		select e.key, e.value::timestamptz as at
		from jsonb_each_text(coalesce(v_openings - v_keys, '{}') || coalesce(v_batch.openings, '{}')) e
		order by 2, 1
		limit {{ template "keys per step" }}
	) o;
	s.cursors := s.cursors - 'openings' - 'polls' || jsonb_strip_nulls(jsonb_build_object(
		'openings', v_openings, 'keys visited', case when v_visiting then s.now end, 'frequent visits until', v_frequent_until,
		'next list search', case when v_searching
			then s.now + {{ $searchPause }} end,
		'polls', case when v_openings is null then null when v_visiting then pgqueue._plan_polls(v_namespace, v_openings, s.now)
			else s.cursors -> 'polls' end));
	s.next_due := least(s.next_due, v_next - s.now);
	if not v_visiting or s.cursors ->> 'resource keys' is not null then
		s.more := true;
		s.next_due := least(s.next_due, {{ $visitEvery }});
	elsif v_batch.more or v_frequent_until - s.now between interval '0' and {{ $followFor }} then
		s.next_due := least(s.next_due, {{ template "after a missed wake-up" }});
	end if;
	return s;
end
$$;
