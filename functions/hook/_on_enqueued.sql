-- Called when a batch has its receipts. p_group_id: the group that its tasks are to join, or null. p_items: the items of enqueue_many if
-- any of them has "after", and otherwise null.
create or replace function pgqueue._on_enqueued(p_namespace text, p_receipts pgqueue.receipt[], p_group_id uuid, p_items jsonb)
returns void
language plpgsql
volatile
as $$
begin
	if p_group_id is not null then
		perform pgqueue._add_members(p_namespace, p_group_id, p_receipts);
	end if;
	if p_items is not null then
		perform pgqueue._add_dependencies(p_namespace, p_items, p_receipts);
	end if;
end
$$;
