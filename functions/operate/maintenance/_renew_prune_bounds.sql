{{- /* Tasks are archived, and windows committed, slightly out of order. */ -}}
{{- $margin := "interval '1 minute'" -}}
-- Returns the result of _prune_bounds, after saving new bounds if they have expired or p_outdated is true.
--
-- The index entries of pruned rows stay in front of the others until the next vacuum, which can be a day away. In prune_step, only this
-- function passes them all. A row that arrives below its bound is pruned after the next renewal.
create or replace function pgqueue._renew_prune_bounds(p_namespace text, p_now timestamptz, p_outdated boolean)
returns jsonb
language plpgsql
volatile
as $$
declare
	v_bounds jsonb := case when not p_outdated then pgqueue._prune_bounds(p_namespace, p_now) end;
	v_chore pgqueue.chore;
begin
	if v_bounds is null then
		v_chore := pgqueue._lock_job(p_namespace, 'prune bounds', 'infinity');
	end if;
	if v_chore.name is not null then
		select coalesce(jsonb_object_agg({{ template "name of a kind" "k" }}, pgqueue._add_delay(k.oldest, -{{ $margin }})), '{}')
			|| jsonb_build_object('windows', least(pgqueue._first_window_expiry(p_namespace, null), p_now - {{ $margin }}))
		into v_bounds
		from pgqueue._prunable_kinds(p_namespace, p_now, p_overrides => '{0,0}', p_bounds => null) k;
		v_chore.position := v_bounds::text;
		v_chore.due_at := p_now + {{ template "life of prune bounds" }};
		update pgqueue.chore c set position = v_chore.position, due_at = v_chore.due_at
		where c.namespace = p_namespace and c.name = v_chore.name;
	end if;
	return v_bounds;
end
$$;
