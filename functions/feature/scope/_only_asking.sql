-- Returns p_rooms with only the tasks p_ids in their fields "asking".
create or replace function pgqueue._only_asking(p_rooms pgqueue._room[], p_ids uuid[])
returns pgqueue._room[]
language plpgsql
immutable
parallel safe
as $$
declare
	v_rooms pgqueue._room[] := p_rooms;
	v_index integer;
	v_asking uuid[];
begin
	for v_index, v_asking in
		select r.ordinality::integer, array_agg(a.id order by a.id) filter (where a.id in (select unnest(p_ids)))
		from unnest(p_rooms) with ordinality r cross join lateral unnest(r.asking) a (id)
		group by r.ordinality
	loop
		v_rooms[v_index].asking := coalesce(v_asking, '{}');
	end loop;
	return v_rooms;
end
$$;
