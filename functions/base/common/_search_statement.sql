-- For _action: returns the statement that applies an action to up to 10,000 tasks of the search in p_scope. It does not fail because of a
-- single task's state. It says how to continue in an SQL comment, which disappears when the CLI prints its own command instead.
-- Sorting by the result makes every retry happen before the first row is sent, so a client's row limit cannot cut the retry short.
--
-- The CLI and the web UI of 0.46 read these statements, and overlook some filters. The named arguments keep that CLI from printing a wider
-- command, and the space after retry keeps that web UI from offering a wider button.
create or replace function pgqueue._search_statement(p_namespace text, p_action text, p_scope jsonb)
returns text
language plpgsql
stable
parallel safe
as $$
declare
	v_names constant text[] := array(select jsonb_array_elements_text(p_scope -> 'task_names'));
	v_search constant text := concat_ws(', ', quote_literal(array(select jsonb_array_elements_text(p_scope -> 'statuses'))::text),
		'queue => ' || quote_literal(p_scope ->> 'queue'),
		case when cardinality(v_names) > 1 then 'task_names => ' || quote_literal(v_names::text)
			else 'task_name => ' || quote_literal(v_names[1]) end,
		'error_contains => ' || quote_literal(p_scope ->> 'error_contains'),
		'max_tasks => 10000', 'namespace => ' || quote_literal(p_namespace));
begin
	return format(
		case p_action
			when 'list' then 'select t.id, t.last_error, f.next_id from %2$s f, pgqueue.list_tasks(f.task_ids, %1$L) t'
			when 'retry' then
				'select pgqueue.retry (i, %1$L), f.next_id from %2$s f, pgqueue.list_retryable(f.task_ids, %1$L) i order by 1'
			when 'discard' then 'select pgqueue.discard_many(f.task_ids, namespace => %1$L), f.next_id from %2$s f'
			when 'change' then 'select count(*) from %2$s f, pgqueue.change_tasks(f.task_ids, queue => ''RIGHT_QUEUE'', namespace => %1$L)'
		end || case when p_action = 'change' then ''
			else ' /* until next_id is null, repeat with before => next_id. If there is no row, select next_id from the search alone */'
		end,
		p_namespace, 'pgqueue.find_tasks(' || v_search || ')');
end
$$;
