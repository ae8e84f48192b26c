-- Summarizes key templates for _may_have_escapes: the characters that any of them escapes, and the fewest of those in a template's own
-- text. Returns null if none has several paths.
create or replace function pgqueue._template_escapes(p_templates text[])
returns jsonb
language plpgsql
immutable
parallel safe
as $$
declare
	v_characters text;
begin
	select E'\\' || string_agg(distinct m[1], '' order by m[1]) into v_characters
	from unnest(p_templates) t
	cross join lateral regexp_matches(t, '[}](.)(?=[^{]*[{])', 'g') m;
	return (
		select jsonb_build_object('characters', v_characters, 'count', min(length(o) - length(translate(o, v_characters, ''))))
		from unnest(p_templates) t
		cross join lateral regexp_replace(t, '[{][^}]*[}]', '', 'g') o
		where t ~ '[}].*[{]'
		having count(*) > 0);
end
$$;
