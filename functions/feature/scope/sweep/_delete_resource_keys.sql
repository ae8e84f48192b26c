-- Deletes the locked rows p_ctids of resource_key, with the keys' states, starts, charges and stalls. Returns their number.
create or replace function pgqueue._delete_resource_keys(p_namespace text, p_ctids tid[])
returns bigint
language plpgsql
volatile
as $$
declare
	v_deleted bigint;
begin
	delete from pgqueue.resource_start s
	where s.namespace = p_namespace and s.ctid = any (array(
		select o.row_id
		from pgqueue.resource_key k
		cross join lateral (
			select r.ctid as row_id from pgqueue.resource_start r where r.namespace = p_namespace and r.key = k.key offset 0
		) o
		where k.namespace = p_namespace and k.ctid = any (p_ctids)));
	delete from pgqueue.resource_charge c
	where c.namespace = p_namespace and c.ctid = any (array(
		select o.row_id
		from pgqueue.resource_key k
		cross join lateral (
			select r.ctid as row_id from pgqueue.resource_charge r where r.namespace = p_namespace and r.key = k.key offset 0
		) o
		where k.namespace = p_namespace and k.ctid = any (p_ctids)));
	delete from pgqueue.resource_stall s
	where s.namespace = p_namespace and s.ctid = any (array(
		select o.row_id
		from pgqueue.resource_key k
		cross join lateral (
			select r.ctid as row_id from pgqueue.resource_stall r where r.namespace = p_namespace and r.key = k.key for update skip locked
		) o
		where k.namespace = p_namespace and k.ctid = any (p_ctids)));
	delete from pgqueue.resource_state s
	where s.namespace = p_namespace and s.ctid = any (array(
		select o.row_id
		from pgqueue.resource_key k
		cross join lateral (
			select r.ctid as row_id from pgqueue.resource_state r where r.namespace = p_namespace and r.key = k.key
			order by r.epoch desc limit 1
		) o
		where k.namespace = p_namespace and k.ctid = any (p_ctids)));
	delete from pgqueue.resource_key k where k.namespace = p_namespace and k.ctid = any (p_ctids);
	get diagnostics v_deleted = row_count;
	return v_deleted;
end
$$;
