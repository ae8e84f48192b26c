-- The tables of schema 4, for the pages that show an upgrade. Run it with psql.
create schema pgqueue;
create table pgqueue.schema_migration as select 4 as version;
\ir ../001_types.sql
\ir ../002_reports.sql
\ir ../003_tables.sql
