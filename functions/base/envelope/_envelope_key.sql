-- Returns the ID of the key with which a codec has encoded p_value, or null if p_value is not an envelope. The checksum tells an envelope
-- from a value that only has the same members. It must agree with internal/envelope.
create or replace function pgqueue._envelope_key(p_value jsonb)
returns text
language plpgsql
immutable
parallel safe
as $$
declare
	v_key constant text := p_value ->> 'key';
	v_digest constant text := p_value ->> 'digest';
begin
	if jsonb_typeof(p_value -> 'key') = 'string' and jsonb_typeof(p_value -> 'digest') = 'string'
			and v_key collate "C" ~ {{ template "key ID pattern" }} and v_digest collate "C" ~ '^[0-9a-f]*$' then
		return case when p_value ->> {{ template "envelope mark" }}
			= 'v1:' || left(encode(sha256(decode(v_key || ':' || v_digest, 'escape')), 'hex'), 16) then v_key end;
	end if;
	return null;
end
$$;
