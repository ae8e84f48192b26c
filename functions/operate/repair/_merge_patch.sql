-- Applies a JSON Merge Patch (RFC 7396) to p_target, which is null for a missing member. Returns null if p_patch is null.
create or replace function pgqueue._merge_patch(p_target jsonb, p_patch jsonb)
returns jsonb
language plpgsql
stable
parallel safe
as $$
begin
	if jsonb_typeof(p_patch) is distinct from 'object' then
		return p_patch;
	end if;
	return (
		select coalesce(jsonb_object_agg(coalesce(p.key, t.key), case when jsonb_typeof(p.value) = 'object'
			then pgqueue._merge_patch(t.value, p.value) else coalesce(p.value, t.value) end), '{}')
		from jsonb_each(case when jsonb_typeof(p_target) = 'object' then p_target end) t
		full join jsonb_each(p_patch) p on p.key = t.key
		where p.value is distinct from 'null');
end
$$;
