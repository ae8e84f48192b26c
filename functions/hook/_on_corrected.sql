-- Called when a copy or an import may have another payload than its original. A subscriber removes the values that the original's type y
-- took from the old payload p_old, so that _resolve takes them from the new one. p_item: the request, as a valid item of enqueue_many.
-- changes: the members to replace in the item. costs: those that it inherits, to add to its type's. As defaults, they may name keys that
-- the new task does not have.
create or replace function pgqueue._on_corrected(p_item jsonb, p_old jsonb, p_type pgqueue.task_type, out changes jsonb, out costs jsonb)
returns record
language plpgsql
stable
as $$
declare
	y alias for p_type;
begin
	changes := jsonb '{"resource_costs": null}';
	costs := coalesce(pgqueue._copied_costs(nullif(p_item -> 'resource_costs', 'null'), p_old, y), '{}');
	if y.fairness_key is not null and array[p_item ->> 'fairness_key']
			in (pgqueue._template_keys(y.fairness_key, p_old), pgqueue._template_keys(y.fairness_key, p_old, true)) then
		changes := changes || jsonb '{"fairness_key": null}';
	end if;
	if y.sequence_key is not null and array[p_item ->> 'sequence_key']
			in (pgqueue._template_keys(y.sequence_key, p_old), pgqueue._template_keys(y.sequence_key, p_old, true)) then
		changes := changes || jsonb '{"sequence_key": null}';
	end if;
	if y.resource_keys is not null then
		changes := changes || jsonb_build_object('resource_keys', nullif(nullif(p_item -> 'resource_keys', 'null')
			- array(select k from unnest(y.resource_keys) t
				cross join lateral unnest(pgqueue._template_keys(t, p_old) || pgqueue._template_keys(t, p_old, true)) k), '[]'));
	end if;
end
$$;
