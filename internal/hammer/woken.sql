-- How many tasks this transaction has made claimable.
select count(*) from pgqueue.task t where t.namespace = $1 and t.claimable and t.xmin = pg_current_xact_id()::xid
