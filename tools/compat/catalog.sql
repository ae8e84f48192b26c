-- Returns one line for each property of schema pgqueue that a caller can depend on. Objects whose names start with an underscore are
-- internal and are left out. So are all tables, except those whose rows a public function returns.
with routine as (
	select * from pg_proc where pronamespace = 'pgqueue'::regnamespace and proname !~ '^_'
), argument as (
	select r.proname, a.name, format_type(a.type, null) as type,
		row_number() over (partition by r.oid order by a.n) as position
	from routine r, unnest(coalesce(r.proallargtypes, r.proargtypes::oid[]), r.proargnames, r.proargmodes) with ordinality a(type, name, mode, n)
	where coalesce(a.mode, 'i') in ('i', 'b', 'v')
), result_column as (
	select c.relname, a.attname, format_type(a.atttypid, a.atttypmod) as type, a.attnum
	from pg_class c
	join pg_attribute a on a.attrelid = c.oid and a.attnum > 0 and not a.attisdropped
	where c.relnamespace = 'pgqueue'::regnamespace
		and (c.relkind in ('v', 'c') and c.relname !~ '^_' or c.reltype in (select prorettype from routine))
)
select format('%s() %s', proname, coalesce('returns ' || pg_get_function_result(oid), 'is a procedure')) from routine
union all
select format('%s() has the output arguments %s', r.proname, string_agg(a.name || ' ' || format_type(a.type, null), ', ' order by a.n))
from routine r, unnest(r.proallargtypes, r.proargnames, r.proargmodes) with ordinality a(type, name, mode, n)
where a.mode in ('o', 'b') group by r.oid, r.proname
union all
-- Adding an overload is an incompatible change, because it can make calls that omit optional arguments ambiguous.
select format('%s() is not overloaded', proname) from routine group by proname having count(*) = 1
union all
select format('%s() can be called with %s arguments', proname, n) from routine, generate_series(pronargs - pronargdefaults, pronargs::int) n
union all
select format('%s() takes %s %s', proname, name, type) from argument
union all
select format('%s() argument %s is %s', proname, position, name) from argument
union all
select format('%s has the column %s %s', relname, attname, type) from result_column
union all
-- Record the exact column list, because even an appended column breaks callers that scan the result of "select *" or have prepared that
-- query.
select format('%s has exactly the columns %s', relname, string_agg(attname, ', ' order by attnum)) from result_column group by relname
union all
select format('%s has the value %s', t.typname, e.enumlabel)
from pg_type t join pg_enum e on e.enumtypid = t.oid
where t.typnamespace = 'pgqueue'::regnamespace and t.typname !~ '^_';
