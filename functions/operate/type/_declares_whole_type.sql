-- Returns whether a call of declare_task describes a whole type, and so resets settings of which its author may never have heard. That is
-- a call with a release number and no known_settings, or one from a client package. A package lists every setting that it can express,
-- which always includes the queue. p_arguments: the call's, as a JSON object, with its release.
create or replace function pgqueue._declares_whole_type(p_arguments jsonb)
returns boolean
language sql
immutable
parallel safe
as $$
select coalesce(nullif(p_arguments -> 'known_settings', 'null') ? 'queue', p_arguments ->> 'release' is not null)
$$;
