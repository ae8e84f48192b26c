-- Returns a counter of how much of task_claim_idx this session has read, measured in index entries. Callers subtract two values to get the
-- cost of a scan.
--
-- PostgreSQL's count of returned entries includes dead entries that an old snapshot still needs. It omits entries that are already marked
-- dead, although a scan must step over those too. To estimate that work, the counter adds 1 for each index page that was read. A
-- higher weight would make claims use a position while that still costs more than passing the entries that await a vacuum.
--
-- On Citus, _adapt_functions replaces the body with a call of _shard_reads.
create or replace function pgqueue._claim_reads(p_namespace text)
returns bigint
language sql
volatile
as $$
select pg_stat_get_xact_tuples_returned('pgqueue.task_claim_idx'::regclass)
	+ pg_stat_get_xact_blocks_fetched('pgqueue.task_claim_idx'::regclass)
$$;
