-- Returns the IDs that the next step of find_tasks checks. It takes them from a list where one is known, and otherwise scans the tables.
-- The other arguments and results are those of _search_step.
--
-- p_among: the only tasks that can match, or null. One step checks them all.
-- halting: the tasks in the covered range that halt their sequences, if p_statuses includes HALTING.
create or replace function pgqueue._search_ids(
	p_namespace text, p_from uuid, p_before uuid, p_statuses text[], p_by_error boolean, p_among uuid[], p_candidates uuid[],
	p_live_candidates uuid[], out live uuid[], out history uuid[], out halting uuid[], out next_id uuid)
returns record
language plpgsql
stable
as $$
declare
	v_step constant integer := {{ template "search step" }};
begin
	if 'HALTING' = any (p_statuses) and p_among is not null then
		halting := array(
			select i.id from unnest(p_among) i (id) cross join lateral {{ template "entry of" "i.id" }} e where e.halts and e.has_turn);
	elsif 'HALTING' = any (p_statuses) then
		halting := pgqueue._halting_tasks(p_namespace, v_step, p_from, p_before);
	end if;
	if p_among is not null then
		live := array(select i from unnest(p_among) i where i < p_before);
		history := live;
		return;
	elsif p_statuses = '{HALTING}' then
		live := halting;
		history := halting;
	else
		select s.live, s.history, s.next_id into live, history, next_id
		from pgqueue._search_step(p_namespace, p_from, p_before, p_by_error or p_statuses <@ '{FAILED,LOST}',
			'SUCCESSFUL' = any (p_statuses), p_candidates, p_live_candidates) s;
	end if;
	next_id := greatest(next_id, halting[v_step]);
end
$$;
