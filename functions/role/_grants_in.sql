-- The grants that apply in a namespace. Null: in all of them.
create or replace function pgqueue._grants_in(p_namespace text)
returns setof pgqueue.role_grant
language sql
stable
as $$
select g.* from pgqueue.role_grant g where g.namespace in ('', p_namespace)
$$;
