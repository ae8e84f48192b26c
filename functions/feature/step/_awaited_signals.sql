{{- /* A subquery for the signal waits at which a task is suspended, except those that have a matching row in the table signal. */ -}}
{{- /* Its argument is an SQL expression for the task ID. The function that includes it must declare v_namespace. */ -}}
{{- define "signal waits of" -}}
(
			select s.name, s.number, s.deadline, coalesce(s.signals, array[s.name]) as signals
			from (
				select u.id, u.lease_number, {{ template "signal generation" "u" }} as generation
				from pgqueue.task_live u
				where u.namespace = v_namespace and u.id = {{ . }} and (u.status = 'READY' and u.suspended_in = u.lease_number) is true
				limit 1
			) h
			cross join lateral (
				select x.number, x.deadline, x.signals, x.name
				from pgqueue.step x
				where x.namespace = v_namespace and x.task_id = h.id and x.lease_number = h.lease_number and x.kind = 'SIGNAL'
					and x.state = 'WAITING'
				offset 0
			) s
			where (
				select true from pgqueue.signal g
				where g.namespace = v_namespace and g.task_id = h.id and g.generation = h.generation
					and g.name = any (coalesce(s.signals, array[s.name]))
				limit 1) is null)
{{- end -}}

-- Returns the names of the signals that a suspended task is waiting for, in the order of its waits. It omits waits that have received a
-- signal or are past their deadline.
create or replace function pgqueue._awaited_signals(p_namespace text, p_task_id uuid, p_now timestamptz)
returns text[]
language plpgsql
stable
as $$
declare
	v_namespace constant text := p_namespace;
begin
	return array(
		select n.name::text
		from {{ template "signal waits of" "p_task_id" }} w
		cross join lateral unnest(w.signals) with ordinality n (name, ordinal)
		where w.deadline > p_now
		order by w.number, n.ordinal);
end
$$;
