-- The tasks that started last at each resource key.
select h.key, h.holders from pgqueue.resource_key h where h.namespace = $1 and h.holders <> '{}' and h.writes < 8
union all
select h.key, h.holders from pgqueue.resource_state h where h.namespace = $1 and h.holders <> '{}'
