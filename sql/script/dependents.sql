{{- /* The users' objects that an uninstall affects. */ -}}

{{- /* The error that names what the cascade would also drop, such as views, or columns of a pgqueue type. Null if there is nothing. */ -}}
{{- define "dependents" }}
		select 'other objects in this database depend on pgqueue: '
			|| string_agg(distinct replace(pg_describe_object(d.classid, d.objid, d.objsubid), 'rule _RETURN on ', ''), ', ')
		from pg_depend d
		cross join lateral pg_identify_object(d.refclassid, d.refobjid, 0) ours
		cross join lateral pg_identify_object(d.classid, d.objid, d.objsubid) other
		where d.deptype = 'n' and ours.schema = 'pgqueue' and other.schema is distinct from 'pgqueue'
			and other.type !~ 'view column' and other.identity !~ E' (on|for) pgqueue\\.'
{{- end }}

{{- /*
A warning for each function that uses the schema, directly or through other functions. PostgreSQL records no dependencies for a body that is
a string, so this searches the text. A match is no reason to refuse: it may be a comment, and the function works again after an install.
*/ -}}
{{- define "callers" }}
		with recursive routine as materialized (
			select p.oid, lower(p.proname) as name, lower(p.prosrc) as body, p.proconfig,
				-- A body in standard SQL has dependencies instead of text. Printing it would lock its tables.
				array(select d.refobjid from pg_depend d where (d.classid, d.objid, d.refclassid) = (p.tableoid, p.oid, p.tableoid)) as calls
			from pg_proc p
			join pg_namespace n on n.oid = p.pronamespace
			where n.nspname not in ('pgqueue', 'pg_catalog', 'information_schema')
		), ours (name) as (
			select p.proname::text from pg_proc p where p.pronamespace = to_regnamespace('pgqueue')
			union
			select t.typname::text from pg_type t where t.typnamespace = to_regnamespace('pgqueue')
		), caller as (
			select r.oid, r.name
			from routine r
			cross join lateral regexp_matches(r.body, case
				when exists (select from unnest(r.proconfig) c where c ~ E'^search_path=.*\\mpgqueue\\M') then E'(\\w+)'
				else E'\\mpgqueue"?\\s*\\.\\s*"?(\\w+)'
			end, 'g') m
			where m[1] in (select o.name from ours o)
			union
			select r.oid, r.name
			from caller c
			join routine r on case
				-- strpos is much faster than the pattern, in which character 1 stands for the name.
				when strpos(r.body, c.name) > 0 then replace(r.body, c.name, chr(1)) ~ E'(^|[^\\w$])\\x01"?\\s*\\('
				else c.oid = any (r.calls)
			end
		)
		select format('%s uses schema pgqueue and fails without it%s', pg_describe_object('pg_proc'::regclass, c.oid, 0), (
			select '; it is run by ' || string_agg(distinct replace(pg_describe_object(d.classid, d.objid, 0), 'rule _RETURN on ', ''), ', ')
			from pg_depend d
			where d.refclassid = 'pg_proc'::regclass and d.refobjid = c.oid
				-- A partition's copy of a trigger is left out.
				and not exists (select from pg_depend o where (o.classid, o.objid, o.deptype) = (d.classid, d.objid, 'P'))))
		from caller c
		order by 1
{{- end }}

{{- define "uninstall warnings" -}}
select array_remove(array({{ template "dependents" }}), null) || array({{ template "callers" }})
{{- end }}
