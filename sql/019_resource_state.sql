create type pgqueue._wait_floor as (
	queue text collate "C",
	priority smallint,
	due timestamptz,
	next_due timestamptz
);
comment on type pgqueue._wait_floor is 'Where to start reading the tasks of one queue and priority that wait for a resource key. next_due: the next value of due. See _move_floors.';

alter table pgqueue.resource_key add column writes bigint not null default 0;
comment on column pgqueue.resource_key.writes is 'How many claims have updated the row. The eighth moves the key''s state to resource_state, and the row then serves only as its lock.';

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
comment on table pgqueue.resource_state is 'The changing columns of resource_key for keys in frequent use, one row per key. Written only under the lock on the key''s row in resource_key.';
comment on column pgqueue.resource_state.epoch is 'writes / 8. It is in the primary key so that a lookup or a uniqueness check reads only the last few row versions under an old snapshot.';
comment on column pgqueue.resource_state.checked_xid is 'The transaction that last checked for an old snapshot.';
comment on column pgqueue.resource_state.floors is 'Where the waiting tasks start in task_wait_idx; null unless an old snapshot keeps dead entries there.';

-- Collect no statistics on the first index column of these tables, so that the planner keeps using index scans. Queries on them read an
-- index backward and stop at the newest row. While an old snapshot prevents vacuuming, the tables have few live rows in many pages. If the
-- planner knew that the column correlates with the physical row order, it would expect an index scan to read a fraction of all those pages.
-- It would then prefer to fetch every version of the row and sort.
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
