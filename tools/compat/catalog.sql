-- Returns one row for each property of schema pgqueue that a caller can depend on: the text, parent and names of a fact. Objects whose names
-- start with an underscore are internal and are left out. So are all tables, except those whose rows a public function returns.
with routine as (
	select *, format('the function %s exists', proname) as fact
	from pg_proc where pronamespace = 'pgqueue'::regnamespace and proname !~ '^_'
), parameter as (
	select r.oid, r.proname, r.fact as parent, a.name, format_type(a.type, null) as type, coalesce(a.mode, 'i') as mode, a.n
	from routine r, unnest(coalesce(r.proallargtypes, r.proargtypes::oid[]), r.proargnames, r.proargmodes) with ordinality a(type, name, mode, n)
), argument as (
	select *, row_number() over w as position, format('%s() has %s as argument %s', proname, name, row_number() over w) as fact
	from parameter where mode in ('i', 'b', 'v')
	window w as (partition by oid order by n)
), named_type as (
	select t.oid, t.typname, t.typrelid, format('the type or view %s exists', t.typname) as fact
	from pg_type t left join pg_class c on c.oid = t.typrelid
	where t.typnamespace = 'pgqueue'::regnamespace
		and ((t.typtype = 'e' or c.relkind in ('v', 'c')) and t.typname !~ '^_' or c.reltype in (select prorettype from routine))
)
select fact, '', proname::text from routine
union all
select format('%s() returns %s%s', proname, case when proretset then 'setof ' end,
	case prokind when 'p' then 'as a procedure' else format_type(prorettype, null) end), fact, proname
from routine
union all
select format('%s() returns the column %s %s', proname, name, type), parent, concat_ws(' ', proname, name)
from parameter where mode in ('o', 'b', 't')
union all
-- Adding an overload is an incompatible change, because it can make calls that omit optional arguments ambiguous.
select format('%s() is not overloaded', proname), fact, proname from routine group by proname, fact having count(*) = 1
union all
select format('%s() takes %s %s', proname, name, type), parent, concat_ws(' ', proname, name) from argument
union all
-- The parent of a position is the previous position, so arguments that move together are one loss.
select fact, lag(fact, 1, parent) over (partition by oid order by n), concat_ws(' ', proname, name) from argument
union all
select format('%s() can be called with %s arguments', r.proname, passed), coalesce(last.fact, r.fact), concat_ws(' ', r.proname, omitted.name)
from routine r
cross join generate_series(r.pronargs - r.pronargdefaults, r.pronargs::int) passed
left join argument last on last.oid = r.oid and last.position = passed
left join argument omitted on omitted.oid = r.oid and omitted.position = passed + 1
union all
select fact, '', typname from named_type
union all
select format('%s has the column %s %s', t.typname, a.attname, format_type(a.atttypid, a.atttypmod)), t.fact, concat_ws(' ', t.typname, a.attname)
from named_type t join pg_attribute a on a.attrelid = t.typrelid and a.attnum > 0 and not a.attisdropped
union all
select format('%s has the value %s', t.typname, e.enumlabel), t.fact, concat_ws(' ', t.typname, e.enumlabel)
from named_type t join pg_enum e on e.enumtypid = t.oid;
