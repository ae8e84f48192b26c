-- How long a namespace's audit entries are kept.
create or replace function pgqueue._audit_retention(p_namespace text)
returns interval
language plpgsql
stable
as $$
declare
	v_retention interval;
begin
	select r.retention into v_retention from pgqueue.audit_retention r where r.namespace = p_namespace;
	return coalesce(v_retention, interval '90 days');
end
$$;
