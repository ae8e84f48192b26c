-- Returns the tables that a replica needs for a complete copy of the queue: all of the schema's tables except those that record its
-- version. id: the table. root: its partitioned parent, or the table itself if it has none.
create or replace function pgqueue._queue_tables(out id regclass, out root regclass, out is_partition boolean)
returns setof record
language sql
stable
parallel safe
as $$
select c.oid::regclass, coalesce(pg_partition_root(c.oid), c.oid::regclass), c.relispartition
from pg_class c
where c.relnamespace = 'pgqueue'::regnamespace and c.relkind = 'r' and c.relname !~ '^schema_'
$$;
