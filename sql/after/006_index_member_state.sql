create index concurrently group_member_state_idx on pgqueue.group_member (namespace, state, group_id, joined_at, task_id)
	where state <> 'SUCCEEDED';
