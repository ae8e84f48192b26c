package main

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5"
)

// catalog holds the objects of schema pgqueue, as read from the system catalogs. Type names are schema-qualified, as format_type prints
// them.
type catalog struct {
	enums     []enumRow
	domains   []domainRow
	relations []relationRow
	functions []functionRow
	keywords  []string // keywords that must be quoted when used as identifiers
}

type enumRow struct {
	Name, Comment string
	Labels        []string
}

type domainRow struct {
	Name, Comment string
	Declaration   string   // the base type, as in relationRow.Declarations
	Clauses       []string // the default and the constraints
}

// The kinds of relations.
const (
	kindType  = "type"
	kindView  = "view"
	kindTable = "table"
)

// relationRow is a composite type, a view or a table.
type relationRow struct {
	Name, Comment string
	Kind          string
	Columns       []string
	Types         []string
	Declarations  []string // Types with their modifiers, and with any collation that is not the type's own
	Comments      []string
	NotNull       []bool
}

type functionRow struct {
	Name, Comment string
	Names         []string
	Types         []string
	Defaults      []string
	Required      int
	Procedure     bool
	OnlyIn        bool
	Result        string
	Set           bool
}

// The queries sort names with COLLATE "C", which compares bytes, so that the generated files are the same on servers of any locale and
// version.
const (
	enumsQuery = `
select t.typname::text as name, coalesce(obj_description(t.oid, 'pg_type'), '') as comment,
	array_agg(e.enumlabel::text order by e.enumsortorder) as labels
from pg_type t join pg_enum e on e.enumtypid = t.oid
where t.typnamespace = 'pgqueue'::regnamespace
group by t.oid, t.typname order by t.typname::text collate "C"`

	domainsQuery = `
select t.typname::text as name, coalesce(obj_description(t.oid, 'pg_type'), '') as comment,
	concat(format_type(t.typbasetype, t.typtypmod), ' collate ' || nullif(t.typcollation, b.typcollation)::regcollation) as declaration,
	array_remove(array['default ' || pg_get_expr(t.typdefaultbin, 0), case when t.typnotnull then 'not null' end], null) || array(
		select pg_get_constraintdef(k.oid, true) from pg_constraint k where k.contypid = t.oid and k.contype = 'c'
		order by k.conname::text collate "C") as clauses
from pg_type t join pg_type b on b.oid = t.typbasetype
where t.typnamespace = 'pgqueue'::regnamespace and t.typtype = 'd'
order by t.typname::text collate "C"`

	relationsQuery = `
select c.relname::text as name, case c.relkind when 'c' then 'type' when 'v' then 'view' else 'table' end as kind,
	coalesce(case when c.relkind = 'c' then obj_description(c.reltype, 'pg_type') else obj_description(c.oid, 'pg_class') end, '') as comment,
	array_agg(a.attname::text order by a.attnum) as columns,
	array_agg(format_type(a.atttypid, null) order by a.attnum) as types,
	array_agg(concat(format_type(a.atttypid, a.atttypmod), ' collate ' || nullif(a.attcollation, t.typcollation)::regcollation)
		order by a.attnum) as declarations,
	array_agg(coalesce(col_description(c.oid, a.attnum), '') order by a.attnum) as comments,
	array_agg(a.attnotnull order by a.attnum) as not_null
from pg_class c join pg_attribute a on a.attrelid = c.oid and a.attnum > 0 and not a.attisdropped
	join pg_type t on t.oid = a.atttypid
where c.relnamespace = 'pgqueue'::regnamespace and c.relkind in ('r', 'p', 'v', 'c')
group by c.oid, c.relname, c.relkind, c.reltype order by c.relname::text collate "C"`

	functionsQuery = `
select p.proname::text as name, coalesce(obj_description(p.oid, 'pg_proc'), '') as comment,
	coalesce(p.proargnames, '{}') as names,
	array(select format_type(u.o, null) from unnest(p.proargtypes::oid[]) with ordinality u(o, n) order by u.n) as types,
	array(select coalesce(pg_get_function_arg_default(p.oid, n), '') from generate_series(1, p.pronargs) n order by n) as defaults,
	(p.pronargs - p.pronargdefaults)::int as required,
	p.prokind = 'p' as procedure, p.proargmodes is null as only_in,
	format_type(p.prorettype, null) as result, p.proretset as set
from pg_proc p
where p.pronamespace = 'pgqueue'::regnamespace and p.prokind in ('f', 'p') and p.prorettype <> 'trigger'::regtype and p.proname !~ '^_'
order by p.proname::text collate "C", p.oid`

	keywordsQuery = `select array_agg(word) from pg_get_keywords() where catcode <> 'U'`
)

func readCatalog(ctx context.Context, conn *pgx.Conn) (catalog, error) {
	var c catalog
	// Clear the search_path, so that format_type qualifies our types: it omits the schema of any type that is on that path.
	if _, err := conn.Exec(ctx, "set search_path = ''"); err != nil {
		return c, err
	}
	var err error
	if c.enums, err = rows[enumRow](ctx, conn, enumsQuery); err != nil {
		return c, fmt.Errorf("read enums: %w", err)
	}
	if c.domains, err = rows[domainRow](ctx, conn, domainsQuery); err != nil {
		return c, fmt.Errorf("read domains: %w", err)
	}
	if c.relations, err = rows[relationRow](ctx, conn, relationsQuery); err != nil {
		return c, fmt.Errorf("read row types: %w", err)
	}
	if c.functions, err = rows[functionRow](ctx, conn, functionsQuery); err != nil {
		return c, fmt.Errorf("read functions: %w", err)
	}
	if err := conn.QueryRow(ctx, keywordsQuery).Scan(&c.keywords); err != nil {
		return c, fmt.Errorf("read keywords: %w", err)
	}
	return c, nil
}

func rows[T any](ctx context.Context, conn *pgx.Conn, query string) ([]T, error) {
	found, err := conn.Query(ctx, query)
	if err != nil {
		return nil, err
	}
	return pgx.CollectRows(found, pgx.RowToStructByName[T])
}
