alter type pgqueue._claimed add attribute ends_prefetch boolean, add attribute prefetch_bytes bigint;
comment on column pgqueue._claimed.ends_prefetch is
'Whether a round robin has stopped before a task that cannot be prefetched. Null if the tasks have yet to be checked for prefetching.';
comment on column pgqueue._claimed.prefetch_bytes is 'If they have been checked, how many more bytes the claim may prefetch.';

{{ .functions }}
