-- Until this step, queries can also use the old index, which has no predicate.
begin
	if to_regclass('pgqueue.unique_window_expires_idx') is not null then
		drop index pgqueue.unique_window_expiry_idx;
		alter index pgqueue.unique_window_expires_idx rename to unique_window_expiry_idx;
	end if;
	return null;
end
