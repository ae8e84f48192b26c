-- Whether logical replication writes to the queue's tables, so that rows inserted here could collide with the publisher's.
create or replace function pgqueue._is_subscriber()
returns boolean
language sql
stable
parallel safe
as $$
select exists (select from pg_subscription_rel r join pg_class c on c.oid = r.srrelid where c.relnamespace = 'pgqueue'::regnamespace)
$$;
