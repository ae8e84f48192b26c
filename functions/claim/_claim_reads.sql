-- Returns a counter of this session's reads in task_claim_idx, in index entries. Callers subtract two values to measure the cost of a scan.
-- PostgreSQL's count of returned index entries includes the dead ones that an old snapshot keeps, but not those that scans skip because
-- they are already marked dead. To account for the skipped entries, each index page that was read counts as two more entries. On Citus,
-- _adapt_functions replaces the body with a call of _shard_reads.
create or replace function pgqueue._claim_reads(p_namespace text)
returns bigint
language sql
volatile
as $$
select pg_stat_get_xact_tuples_returned('pgqueue.task_claim_idx'::regclass)
	+ 2 * pg_stat_get_xact_blocks_fetched('pgqueue.task_claim_idx'::regclass)
$$;
