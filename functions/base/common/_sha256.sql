-- Returns the SHA-256 of a jsonb value's text form. That form is canonical: object keys are unique and sorted (by length, then by bytes).
-- Numbers keep their digits, so 1.0 and 1.00 have different hashes.
create or replace function pgqueue._sha256(p_value jsonb)
returns bytea
language sql
stable
parallel safe
as $$ select sha256(convert_to(p_value::text, 'UTF8')) $$;
