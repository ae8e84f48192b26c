-- Returns whether a completion may move its tasks to task_history, instead of leaving that to maintenance. It may not in the two cases in
-- which _archive_step would not simply archive them either: while cleanup waits for an old snapshot (see _defer_cleanup), and until
-- task_live has the replica identity that a publication needs (see _ensure_replica_identity).
create or replace function pgqueue._can_archive(p_namespace text)
returns boolean
language plpgsql
stable
as $$
begin
	if pgqueue._cleanup_deferred(p_namespace) then
		return false;
	end if;
	perform from pgqueue._root_publications();
	return not found;
end
$$;
