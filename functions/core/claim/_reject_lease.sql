-- Raises the error of a claim whose lease cannot be used.
create or replace function pgqueue._reject_lease(p_lease_id uuid)
returns void
language plpgsql
stable
as $$
begin
	raise exception using errcode = 'PQ009', message = format('lease %s is unknown or has expired', p_lease_id),
		hint = 'Open a new one with pgqueue.open_lease().';
end
$$;
