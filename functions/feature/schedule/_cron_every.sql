-- Parses the argument of @every, in Go's or PostgreSQL's duration syntax, and returns the interval. Raises an error if it is invalid,
-- ambiguous or shorter than a second.
create or replace function pgqueue._cron_every(p_text text)
returns interval
language plpgsql
stable
as $$
declare
	v_every interval;
	v_error text := case
		when p_text ~ '^[^:]*[0-9.]$' then 'its last number has no unit'
		when p_text ~ '^[^:]*:[^:]*$' then 'it could be hours and minutes, or minutes and seconds'
		when p_text ~ '^[^PpHh]*[0-9.] ?M(?![A-Za-z])(?! ?[0-9.]+ ?[Ss])' then 'M could mean minutes or months'
		-- A minus sign is ambiguous: the setting IntervalStyle decides whether a leading minus applies to all fields or only the first.
		when p_text ~ '-' then 'it must not have a minus sign'
	end;
begin
	begin
		-- PostgreSQL needs spaces between the parts of a Go duration such as 1h0m0.5s, but allows none in ISO 8601 (PT1H).
		v_every := (case when p_text ~* '^p' then upper(p_text collate "C")
			else regexp_replace(p_text, '([A-Za-z])([0-9.])', E'\\1 \\2', 'g') end)::interval;
	exception when data_exception then
		v_error := 'it must be a duration such as 90s, 1h30m or 10 minutes';
	end;
	v_error := coalesce(v_error,
		case when v_every < interval '1 second' then 'it must be a second or more' when not isfinite(v_every) then 'it must be finite' end);
	v_error := coalesce('@every is ' || to_jsonb(p_text)::text || ', ' || v_error, pgqueue._duration_error('@every', v_every));
	if v_error is not null then
		raise exception using errcode = '22023', message = v_error;
	end if;
	return v_every;
end
$$;
