-- Returns the earliest expiry of a window, or null if none expires. p_bounds: see _prune_bounds.
create or replace function pgqueue._first_window_expiry(p_namespace text, p_bounds jsonb)
returns timestamptz
language plpgsql
stable
{{ template "indexed profile" }}
as $$
declare
	v_bound constant timestamptz := coalesce((p_bounds ->> 'windows')::timestamptz, '-infinity');
	v_expiry timestamptz;
begin
	select w.expires_at into v_expiry from pgqueue.unique_window w
	where w.namespace = p_namespace and w.expires_at >= v_bound and isfinite(w.expires_at)
	order by w.expires_at limit 1;
	return v_expiry;
end
$$;
