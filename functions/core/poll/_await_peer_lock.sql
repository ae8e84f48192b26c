{{- define "peer lock" -}}
hashtextextended(coalesce(c.namespace || p_batch_of, c.namespace), coalesce(c.peer_key, 0) # date_part('epoch', c.now)::bigint)
{{- end -}}
-- For a poll whose peer lock, an advisory lock, is held by the poll of a peer. The first such poll waits, and then claims on behalf of all:
-- the others claim nothing. It waits for a second at most, and each second has its own lock, so a stalled worker delays its peers once.
--
-- A subscriber of _on_claimed takes the lock while tasks become available a few at a time. Concurrent polls would divide them into ever
-- smaller claims. One after another, each takes all that have accumulated, so claims get larger when the server is busy.
create or replace function pgqueue._await_peer_lock(p_claim pgqueue._claiming, p_batch_of text)
returns pgqueue._claiming
language plpgsql
volatile
as $$
declare
	c alias for p_claim;
begin
	if c.max_tasks = 0 then
		return c;
	end if;
	c.notify := array[]::text[]; -- poll adds to it
	c.queued := pg_try_advisory_xact_lock(~c.peer_lock);
	if not c.queued then
		c.next_due := '-infinity';
		c.ranges := array[]::pgqueue._claim_range[];
		return c;
	end if;
	perform set_config('lock_timeout', '1s', true), pg_advisory_xact_lock_shared(c.peer_lock);
	raise no_data_found; -- rolls back this block, which releases both locks
exception when no_data_found or lock_not_available or deadlock_detected then
	c.now := pgqueue._now();
	c.peer_lock := {{ template "peer lock" }};
	return c;
end
$$;
