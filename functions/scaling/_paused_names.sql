-- Returns the paused task types if p_kind is 'type', or the paused fairness keys if it is 'fairness'.
create or replace function pgqueue._paused_names(p_namespace text, p_kind text)
returns text[]
language plpgsql
stable
as $$
begin
	return array(select p.key from pgqueue.pause p where p.namespace = p_namespace and p.kind = p_kind order by p.key);
end
$$;
