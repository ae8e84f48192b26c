-- Returns a request's metadata without the members that carry its trace context, or null if it has no others. p_fields: the names of those
-- members beyond W3C's two, separated by commas.
create or replace function pgqueue._without_trace(p_metadata jsonb, p_fields text)
returns jsonb
language sql
immutable
parallel safe
as $$
select case when jsonb_typeof(p_metadata) = 'object' then
	nullif(p_metadata - (array['traceparent', 'tracestate', {{ template "trace fields" }}] || string_to_array(p_fields, ',')), '{}')
	else p_metadata end
$$;
