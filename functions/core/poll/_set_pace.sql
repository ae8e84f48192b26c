-- Replaces the pace of some peers in their first queue, and removes all paces that were not noted between p_from and p_until. Returns
-- false, without waiting, if another transaction has locked the queue's row.
create or replace function pgqueue._set_pace(p_namespace text, p_queue text, p_pace pgqueue._pace, p_from timestamptz, p_until timestamptz)
returns boolean
language plpgsql
volatile
as $$
declare
	v_row record;
	v_pace pgqueue._pace;
	v_paces pgqueue._pace[] := case when p_pace.noted_at is not null then array[p_pace] end;
begin
	select q.ctid as row_id, q.paces into v_row
	from pgqueue.queue q
	where q.namespace = p_namespace and q.name between p_queue and p_queue and pgqueue._lockable(q.xmin, q.xmax, q.tableoid, q.ctid)
	order by q.name desc
	limit 1
	for no key update skip locked;
	if not found then
		return false;
	end if;
	foreach v_pace in array coalesce(v_row.paces, '{}') loop
		if v_pace.peer_key <> p_pace.peer_key and v_pace.noted_at between p_from and p_until then
			v_paces := v_paces || v_pace;
		end if;
	end loop;
	update pgqueue.queue q set paces = v_paces where q.namespace = p_namespace and q.ctid = v_row.row_id;
	return true;
end
$$;
