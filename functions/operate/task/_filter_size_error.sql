-- Checks the size of those filters of find_tasks that search the contents of tasks. Returns the error message, or null.
create or replace function pgqueue._filter_size_error(
	p_error text, p_error_contains text, p_payload text, p_payload_contains jsonb, p_metadata_contains jsonb)
returns text
language plpgsql
stable
as $$
begin
	return coalesce(
		case when greatest(octet_length(p_error), octet_length(p_error_contains), octet_length(p_payload)) > 1048576
			then 'error, error_contains or payload has more than the 1048576 bytes that are allowed' end,
		pgqueue._size_error('payload_contains', p_payload_contains), pgqueue._size_error('metadata_contains', p_metadata_contains));
end
$$;
