-- Returns each resource key's holders: the IDs of the tasks that recently claimed one of its slots. From a key's 8th write on, its state is
-- kept in resource_state instead of resource_key (see _save_holders).
select h.key, h.holders from pgqueue.resource_key h where h.namespace = $1 and h.holders <> '{}' and h.writes < 8
union all
select h.key, h.holders from pgqueue.resource_state h where h.namespace = $1 and h.holders <> '{}'
