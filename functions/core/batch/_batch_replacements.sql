-- Applies a batch's requests with on_duplicate = 'LATEST' to the READY tasks that hold their active keys (see _replace_tasks). Returns
-- p_receipts with the REPLACED receipts filled in. The caller must have locked the active keys.
-- For each active key, only the first request without a receipt is considered, because the later requests depend on its result. If that
-- first request has a window key, is an import or does not use LATEST, no task is replaced for the active key.
create or replace function pgqueue._batch_replacements(
	p_namespace text, p_requests pgqueue._request[], p_ids uuid[], p_receipts pgqueue.receipt[])
returns pgqueue.receipt[]
language plpgsql
volatile
as $$
declare
	v_requests pgqueue._request[];
	v_ids uuid[];
	v_receipt pgqueue.receipt;
begin
	select array_agg(f.r), array_agg(f.id) into v_requests, v_ids
	from (
		select distinct on ((i.r).lock_key) i.r, i.id
		from (select unnest(p_requests), unnest(p_ids), unnest(p_receipts)) i (r, id, receipt)
		where (i.receipt).ordinal is null
		order by (i.r).lock_key, i.id
	) f
	where (f.r).on_duplicate = 'LATEST' and (f.r).window_hash is null and (f.r).requested_at is null;
	if v_requests is not null then
		foreach v_receipt in array coalesce(pgqueue._replace_tasks(p_namespace, v_requests, v_ids), '{}') loop
			p_receipts[v_receipt.ordinal] := v_receipt;
		end loop;
	end if;
	return p_receipts;
end
$$;
