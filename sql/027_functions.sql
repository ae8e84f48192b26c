drop type pgqueue._key_state cascade;
create type pgqueue._key_state as (
	ordinal integer,
	holder_id uuid,
	pending boolean,
	heir_id uuid,
	holder pgqueue.receipt,
	holder_policy_hash bytea,
	expires_at timestamptz,
	fingerprint bytea,
	policy_hash bytea,
	window_task pgqueue.receipt
);
comment on type pgqueue._key_state is
'The state of a request''s active key and window key: their rows in unique_lock and unique_window, and a receipt for the task that each row refers to.';

{{ .functions }}
