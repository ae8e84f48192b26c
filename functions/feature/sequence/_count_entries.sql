-- Counts the tasks in the sequence with the hash p_key whose entry numbers are from p_first to p_last. It stops counting at 10,000.
create or replace function pgqueue._count_entries(p_namespace text, p_key uuid, p_first bigint, p_last bigint default 9223372036854775807)
returns bigint
language plpgsql
stable
as $$
declare
	v_count bigint;
begin
	select count(*) into v_count
	from (
		select from pgqueue.sequence_entry e
		where e.namespace = p_namespace and e.key = p_key and e.number between p_first and p_last and (e.task_id is not null) is true
		order by e.number
		limit 10000
	) c;
	return v_count;
end
$$;
