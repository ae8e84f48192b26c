-- Sends a deferred notification, unless the transaction is ending with PREPARE TRANSACTION. Workers then find its tasks by polling.
--
-- A query can hold several statements, and payloads. So the pattern matches only a whole statement at its end.
-- A trigger has the caller's search_path, so this one qualifies every name and uses no operator.
create or replace function pgqueue._notify_at_commit()
returns trigger
language plpgsql
volatile
as $$
begin
	if pg_catalog.texticregexeq(pg_catalog.right(pg_catalog.current_query(), 2000),
		E'\\mprepare\\s+transaction\\s*(e?''([^'']|'''')*''|[$]\\w*[$][^$]*[$]\\w*[$])(\\s|;|--[^\\n]*|/[*].*[*]/)*\\Z') then
		return null;
	end if;
	perform pg_catalog.pg_notify(new.channel, new.payload);
	return null;
end
$$;
