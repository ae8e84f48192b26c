-- Makes two repairs, in one namespace per call:
-- - It clears waits_for of the tasks that wait for a resource key although they are not READY.
-- - It fills in the new column resource_start.last_at. Each row of that table counts the task starts in one time bucket of a rate limit.
--   While last_at is null, the rate limit assumes that they happened at started_at, the end of the bucket. If that time is still in the
--   future, the repair sets last_at to now, because the starts cannot have happened any later.
declare
	v_now timestamptz := pgqueue._now();
	v_namespace text;
begin
	select min(t.namespace) into v_namespace from pgqueue.task t where t.namespace > coalesce(p_position #>> '{}', '');
	if v_namespace is not null then
		update pgqueue.task t
		set waits_for = null
		where t.namespace = v_namespace and pgqueue._is_wait(t.waits_for, 'key') and t.status <> 'READY';
		update pgqueue.resource_start s
		set last_at = v_now
		where s.namespace = v_namespace and s.ctid = any (array(
			-- Locked rows can be skipped, because the claim that has locked a row sets last_at itself.
			select o.ctid
			from pgqueue.resource_start o
			where o.namespace = v_namespace and o.last_at is null and o.started_at > v_now
			for no key update skip locked));
	end if;
	return to_jsonb(v_namespace);
end
