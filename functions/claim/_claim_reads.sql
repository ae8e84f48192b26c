-- A counter of this session's work in task_claim_idx, which includes entries that only an old snapshot sees. A page counts as two entries,
-- because entries that await a vacuum are skipped without being counted. On Citus, _adapt_functions substitutes _shard_reads.
create or replace function pgqueue._claim_reads(p_namespace text)
returns bigint
language sql
volatile
as $$
select pg_stat_get_xact_tuples_returned('pgqueue.task_claim_idx'::regclass)
	+ 2 * pg_stat_get_xact_blocks_fetched('pgqueue.task_claim_idx'::regclass)
$$;
