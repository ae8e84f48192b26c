-- Sets lock_timeout until the transaction ends or this function is called again. Rolling back an exception block restores the previous
-- value. It uses SET LOCAL, which Citus propagates to the worker nodes. Citus does not propagate set_config.
create or replace function pgqueue._set_lock_timeout(p_limit text)
returns void
language plpgsql
volatile
as $$
begin
	execute format('set local lock_timeout = %L', p_limit);
end
$$;
