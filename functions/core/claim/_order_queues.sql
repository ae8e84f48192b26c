-- Returns the queues in the order in which a claim visits them: as given, or at random if p_shuffle is true, and with '*' last.
create or replace function pgqueue._order_queues(p_queues text[], p_shuffle boolean)
returns text[]
language plpgsql
volatile
as $$
begin
	if p_shuffle then
		p_queues := array(select q from unnest(p_queues) q order by random());
	end if;
	return case when '*' = any (p_queues) then array_remove(p_queues, '*') || text '*' else p_queues end;
end
$$;
