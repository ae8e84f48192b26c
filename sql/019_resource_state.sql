create type pgqueue._wait_floor as (
	queue text collate "C",
	priority smallint,
	due timestamptz,
	next_due timestamptz
);
comment on type pgqueue._wait_floor is
'The due time (due) at which to start scanning task_wait_idx for the tasks of one queue and priority that wait for a resource key. Starting there skips dead index entries. next_due is the value that due will be raised to; see _move_floors.';

alter table pgqueue.resource_key add column writes bigint not null default 0;
comment on column pgqueue.resource_key.writes is
'How many claims have updated the row. The eighth update moves the key''s state to resource_state. From then on, this row is only locked, not updated.';

create table pgqueue.resource_state (
	namespace text collate "C" not null,
	key text collate "C" not null,
	epoch bigint not null,
	writes bigint not null,
	holders uuid[] not null,
	first_id uuid,
	first_until timestamptz,
	fence bigint not null,
	checked_xid bigint,
	floors pgqueue._wait_floor[],
	primary key (namespace, key, epoch)
) with (fillfactor = 50, autovacuum_vacuum_scale_factor = 0.05, vacuum_truncate = off);
comment on table pgqueue.resource_state is
'The state of frequently used resource keys, one row per key, which replaces the columns of the same names in resource_key. A writer must lock the key''s row in resource_key.';
comment on column pgqueue.resource_state.epoch is
'writes / 8. An old snapshot prevents the removal of dead row versions. Because this column is in the primary key, a lookup or uniqueness check still reads only the last few versions.';
comment on column pgqueue.resource_state.checked_xid is
'The transaction that last checked whether an old snapshot prevents vacuuming; see _check_floors.';
comment on column pgqueue.resource_state.floors is
'Where to start scanning task_wait_idx for the tasks that wait for this key; see _move_floors. Null unless an old snapshot keeps dead entries in that index.';

-- Collect no statistics on the first index column of these tables, so that the planner keeps using index scans. Queries on them read an
-- index backward and stop at the newest row.
-- With statistics, the planner would see that the column correlates with the physical row order. It would then estimate the cost of an
-- index scan from the table's number of pages, instead of from the number of matching rows. While an old snapshot prevents vacuuming, the
-- tables have few live rows in many pages, so that estimate would be far too high. The planner would then choose to fetch every version of
-- the row and sort.
-- Citus rejects SET STATISTICS on a distributed table unless DDL propagation is off. New shards copy the setting from the coordinator. For
-- existing shards, docs/citus.md has a command.
do $$
declare
	v_propagation constant text := current_setting('citus.enable_ddl_propagation', true);
begin
	perform set_config('citus.enable_ddl_propagation', 'off', true) where v_propagation is not null;
	alter table pgqueue.resource_state alter column namespace set statistics 0;
	alter table pgqueue.claim_position alter column namespace set statistics 0;
	alter table pgqueue.rotation alter column namespace set statistics 0;
	alter table pgqueue.queue alter column namespace set statistics 0;
	alter table pgqueue.chore alter column namespace set statistics 0;
	alter table pgqueue.unique_lock alter column namespace set statistics 0;
	perform set_config('citus.enable_ddl_propagation', v_propagation, true) where v_propagation is not null;
end
$$;

alter type pgqueue._room add attribute writes bigint, add attribute fence bigint, add attribute floors pgqueue._wait_floor[];

{{ .functions }}
