-- Returns whether an error text says that another service was unavailable. A remedy then does not suggest correcting the payload.
create or replace function pgqueue._suggests_outage(p_error text)
returns boolean
language sql
immutable
parallel safe
as $$
select left(p_error, 200) collate "C" ~* (
	E'\\m(http|status|code|returned)\\W{1,3}(429|50[234])\\M|service unavailable|bad gateway|too many requests'
	'|connection (refused|reset)|econn(refused|reset)|timed out|(gateway|i/o) time-?out|deadline exceeded')
$$;
