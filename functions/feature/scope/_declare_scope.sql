-- Stores the limits of a resource key or class, unless p_release is ignored. The parameters are the valid arguments of declare_scope.
-- p_replay: true if a rollback repeats a recorded declaration, which pending tasks must not prevent.
create or replace function pgqueue._declare_scope(p_namespace text, p_key text, p_capacity integer, p_rate integer, p_per interval,
	p_known text[], p_release bigint, p_replay boolean)
returns void
language plpgsql
volatile
as $$
declare
	v_whole constant boolean := p_release is not null or num_nonnulls(p_capacity, p_rate) = 0;
	v_keep_capacity constant boolean := p_capacity is null and not coalesce('capacity' = any (p_known), v_whole);
	v_keep_rate constant boolean := p_rate is null and not coalesce('rate' = any (p_known), v_whole);
	v_arguments jsonb := jsonb_build_object('key', p_key, 'capacity', p_capacity, 'rate', p_rate, 'per', p_per, 'known_settings', p_known);
	v_old pgqueue.scope;
	v_new pgqueue.scope;
begin
	-- A call without a number repeats a release's declaration only if it leaves the same limits.
	if p_release is null then
		select s.* into v_old from pgqueue.scope s where s.namespace = p_namespace and s.key = p_key;
		v_arguments := v_arguments || case when v_keep_capacity then jsonb_build_object('capacity', v_old.capacity) else '{}' end
			|| case when v_keep_rate then jsonb_build_object('rate', v_old.rate, 'per', v_old.per) else '{}' end;
	end if;
	if not pgqueue._accept_declaration(p_namespace, 'scope', p_key, p_release, v_arguments) then
		return;
	end if;
	loop
		select s.* into v_old from pgqueue.scope s where s.namespace = p_namespace and s.key = p_key for no key update;
		exit when found;
		if num_nonnulls(p_capacity, p_rate) = 0 then
			return;
		end if;
		insert into pgqueue.scope (namespace, key)
		values (p_namespace, case when pgqueue._require_primary_key('pgqueue.scope') then p_key end)
		on conflict do nothing;
	end loop;
	v_new.capacity := case when v_keep_capacity then v_old.capacity else p_capacity end;
	v_new.rate := case when v_keep_rate then v_old.rate else p_rate end;
	v_new.per := case when v_keep_rate then v_old.per else p_per end;
	if v_old.rate is null and v_new.rate is not null and v_new.capacity is null and not p_replay then
		perform pgqueue._check_first_rate(p_namespace, p_key);
	end if;
	if num_nonnulls(v_new.capacity, v_new.rate, v_old.closed_until) = 0 then
		delete from pgqueue.scope s where s.namespace = p_namespace and s.key = p_key;
	elsif (v_old.capacity, v_old.rate) is distinct from (v_new.capacity, v_new.rate)
			or not pgqueue._same_interval(v_old.per, v_new.per) then
		update pgqueue.scope s set capacity = v_new.capacity, rate = v_new.rate, per = v_new.per
		where s.namespace = p_namespace and s.key = p_key;
	else
		return;
	end if;
	perform pgqueue._audit(p_namespace, 'declare_scope',
		jsonb_build_object('key', p_key, 'capacity', v_new.capacity, 'rate', v_new.rate, 'per', v_new.per));
end
$$;
