{{- /* The condition for the rows s whose ctids the argument selects, as a query of the rows o of the key k. */ -}}
{{- define "belongs to a deleted key" -}}
s.namespace = p_namespace and s.ctid = any (array(
		select r.row_id
		from pgqueue.resource_key k cross join lateral (select o.ctid as row_id {{ . }}) r
		where k.namespace = p_namespace and k.ctid = any (p_ctids)))
{{- end -}}
{{- $ofKey := " o where o.namespace = p_namespace and o.key = k.key " -}}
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
	where {{ template "belongs to a deleted key" print "from pgqueue.resource_start" $ofKey "offset 0" }};
	delete from pgqueue.resource_charge s
	where {{ template "belongs to a deleted key" print "from pgqueue.resource_charge" $ofKey "offset 0" }};
	delete from pgqueue.resource_stall s
	where {{ template "belongs to a deleted key" print "from pgqueue.resource_stall" $ofKey "for update skip locked" }};
	delete from pgqueue.resource_state s
	where {{ template "belongs to a deleted key" print "from pgqueue.resource_state" $ofKey "order by o.epoch desc limit 1" }};
	delete from pgqueue.resource_key k where k.namespace = p_namespace and k.ctid = any (p_ctids);
	get diagnostics v_deleted = row_count;
	return v_deleted;
end
$$;
