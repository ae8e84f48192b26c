-- Replaces unique_window_expiry_idx with the partial index that 014_index_window_expiry.sql built. Until this step runs, queries can use
-- either index.
begin
	if to_regclass('pgqueue.unique_window_expires_idx') is not null then
		drop index pgqueue.unique_window_expiry_idx;
		alter index pgqueue.unique_window_expires_idx rename to unique_window_expiry_idx;
	end if;
	return null;
end
