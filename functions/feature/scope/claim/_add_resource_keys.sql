-- Inserts rows in resource_key for keys that have none. Each element of p_requests is a key and the picked tasks that need it. Returns the
-- elements whose keys were inserted. The new rows store p_fence as their fencing token.
--
-- The tasks are recorded as the key's holders before _admit has decided which of them may start. This is harmless, because only RUNNING
-- holders count against the key's limit.
--
-- An uncommitted insert of the same key by another claim blocks the statement for at most p_lock_timeout. After a timeout, the function
-- calls itself for each half of p_requests, so that in the end only the contended keys are omitted.
create or replace function pgqueue._add_resource_keys(
	p_namespace text, p_requests pgqueue._slot_request[], p_fence bigint, p_lock_timeout text)
returns pgqueue._slot_request[]
language plpgsql
volatile
as $$
declare
	v_lock_timeout constant text := current_setting('lock_timeout');
	v_half constant integer := cardinality(p_requests) / 2;
	v_added pgqueue._slot_request[];
begin
	perform pgqueue._set_lock_timeout(p_lock_timeout);
	with added as (
		insert into pgqueue.resource_key (namespace, key, holders, fence, lines)
		select p_namespace, a.key, a.tasks, p_fence, '{}' from unnest(p_requests) a
		where pgqueue._require_primary_key('pgqueue.resource_key')
		on conflict do nothing
		returning key, holders
	)
	select array_agg(row(a.key, a.holders)::pgqueue._slot_request) into v_added from added a;
	perform pgqueue._set_lock_timeout(v_lock_timeout);
	return v_added;
exception when lock_not_available then
	if v_half = 0 then
		return null;
	end if;
	return pgqueue._add_resource_keys(p_namespace, p_requests[:v_half], p_fence, {{ template "no wait" }})
		|| pgqueue._add_resource_keys(p_namespace, p_requests[v_half + 1:], p_fence, {{ template "no wait" }});
end
$$;
