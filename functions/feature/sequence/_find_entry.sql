{{- /*
A subquery for a task's row in sequence_entry. The template's argument is an expression for the task's ID. Queries on other tables use this
instead of _find_entry, because Citus cannot call a function that reads a table from within such a query.
*/ -}}
{{- define "entry of" -}}
(select o.ctid as row_id, o.key, o.number, o.has_turn, o.halts from pgqueue.sequence_entry o
		where o.namespace = p_namespace and o.task_id between {{ . }} and {{ . }} order by o.task_id limit 1)
{{- end -}}

-- Returns a task's row in sequence_entry, with its ctid as row_id, or no row if the task has none.
create or replace function pgqueue._find_entry(p_namespace text, p_task_id uuid)
returns table (row_id tid, key uuid, number bigint, has_turn boolean, halts boolean)
language sql
stable
parallel safe
as $$
select e.row_id, e.key, e.number, e.has_turn, e.halts from {{ template "entry of" "p_task_id" }} e
$$;
