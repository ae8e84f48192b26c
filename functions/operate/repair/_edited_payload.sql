-- Applies the arguments payload, patch and merge_patch of edit_task or copy_task to p_old, the payload of the task p_task_id.
-- refusal: an error receipt if they do not apply to it.
create or replace function pgqueue._edited_payload(
	p_task_id uuid, p_old jsonb, p_payload jsonb, p_patch jsonb, p_merge jsonb, out payload jsonb, out refusal pgqueue.receipt)
returns record
language plpgsql
stable
as $$
begin
	if p_patch is not null and jsonb_typeof(p_old) <> 'object' then
		refusal := pgqueue._refuse_repair('22023', 'patch', p_task_id, 'its payload is a JSON ' || jsonb_typeof(p_old), '{}');
	elsif p_old ? {{ template "envelope mark" }} and pgqueue._envelope_key(p_old) is not null
			and (coalesce(p_patch, p_merge) <> '{}' or p_payload is not null and pgqueue._envelope_key(p_payload) is null) then
		refusal := pgqueue._refuse_repair('PQ009', 'edit', p_task_id,
			'its payload is encoded, so only a client with a codec can change it', '{"cause": "codec"}');
	end if;
	payload := coalesce(p_payload, p_old || p_patch, pgqueue._merge_patch(p_old, p_merge), p_old);
end
$$;
