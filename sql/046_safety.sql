alter type pgqueue._claimed add attribute ends_prefetch boolean, add attribute prefetch_bytes bigint;
comment on column pgqueue._claimed.ends_prefetch is
'Whether a round robin has stopped before a task that cannot be prefetched. Null if the tasks have yet to be checked for prefetching.';
comment on column pgqueue._claimed.prefetch_bytes is 'If they have been checked, how many more bytes the claim may prefetch.';

comment on column pgqueue.duplicate_explanation.awaited is 'Whether it must be kept even if it is a duplicate: it halts a sequence, is a member or child of a task that has not succeeded, or is a keyless child that no replacement of its parent is known to have spawned again. A parent that is a duplicate counts only if it is awaited too. For a keyless child that is no duplicate although its parents are, it is always false.';

{{ .functions }}
