-- Returns the template or selector that a type declares for a key, and its former ones (see _former_keys). It returns no rows if the type
-- declares neither, because its producers then choose the key. p_what: 'active_key' or 'window_key'.
create or replace function pgqueue._key_sources(
	p_type pgqueue.task_type, p_what text, out template text, out selector jsonpath, out declared boolean)
returns setof record
language sql
stable
parallel safe
as $$
select s.template, s.selector, s.declared
from (
	values ('active_key', p_type.active_key_template, p_type.active_selector),
		('window_key', p_type.window_key_template, p_type.window_selector)
) d (what, template, selector)
cross join lateral (
	select d.template::text, d.selector, true
	union all
	select f ->> 'template', (f ->> 'selector')::jsonpath, false from jsonb_array_elements(p_type.former_keys -> p_what) f
) s (template, selector, declared)
where d.what = p_what and num_nonnulls(d.template, d.selector) > 0
$$;
