{{- /* Whether _start_tasks leaves the task t to a subscriber of _on_claimed, which starts it or lets it wait. */ -}}
{{- define "start is deferred" }}(cardinality(t.resource_keys) > 0) is true{{ end -}}
-- Called when _start_tasks has started only some of the tasks at p_ctids. Returns its result, p_started, with the others added.
create or replace function pgqueue._on_deferred(p_namespace text, p_ctids tid[], p_started pgqueue._claimed)
returns pgqueue._claimed
language plpgsql
volatile
as $$
begin
	return pgqueue._pick_limited(p_namespace, p_ctids, p_started);
end
$$;
