-- Prints growth.md from the samples of growth.sql.

-- Why a call may grow. calls and things are regular expressions: the first must match the function's whole name, and the second a part of
-- the thing's name. The first row that matches applies. kind is "capped" if the cost stops growing at a limit, and otherwise "needed".
create table reason (position serial, calls text, things text, kind text, why text);
\set leased 'running tasks|not archived|holders of|full resource keys'
\set pending 'due|delayed|running|retrying|suspended|paused|expired|not archived|blocked|holders|in one sequence|children|siblings|member|groups|^sequences|full resource|fairness keys|queues'
\set jobs 'run_job|drain_step|maintain'
insert into reason (calls, things, kind, why) values
	('claim|poll|count_startable', '^expired', 'needed',
		'The first call reads an expired backlog once, and saves a position that later calls use to skip it'),
	('poll', '^groups$', 'needed',
		'The members are due tasks of a type that the worker lacks. The first call reads them, and saves a position that later calls use'),
	('claim|list_scopes|count_startable|report_usage|wake_step|' || :'jobs', 'holders of', 'capped',
		'A slot is free if its holder has ended, so each holder is looked up. A key has at most 1,000'),
	('fail|fail_many|snooze|snooze_many|hand_back|close_lease', 'groups of one member', 'capped',
		'An outcome tells a limited number of groups, and leaves the others to maintenance'),
	('fail|fail_many|snooze|snooze_many|hand_back|close_lease|cancel', 'signals of', 'capped',
		'A task that is superseded or cancelled passes its signals to a follower with an equal payload. A task has at most 1,000'),
	('copy_task|explain_copies|explain_duplicates', 'copies of', 'needed', 'Looks up each earlier copy, because one may have taken over the work'),
	('seal_group', 'members of', 'capped', 'Checks whether the group has over 10,000 members'),
	('save_step|save_step_error|sleep|await_.*|spawn_children|delete_step_errors|get_checkpoint|list_steps|list_children|group_graph|.*_signals?|run_now',
		'(steps|signals) of', 'capped',
		'Reads the task''s steps or signals, to return them, to find its waits or to check their total size. A task has at most 1,000 of each'),
	('await_children|list_children', 'children of', 'needed', 'Decides from the status of every child, or returns it'),
	('await_children', 'groups of one member', 'capped',
		'In a namespace with sequences, follows up to 10,000 tasks that wait for the parent, so that no child is left behind one of them'),
	('list_waits', 'steps of|groups of one member', 'needed', 'Finds a task''s children through its steps, and returns each of its dependents'),
	('heartbeat', 'running tasks of the caller', 'needed',
		'Only with a list of tasks, which a worker sends after a failover or a failed claim: compares each task of the lease with it'),
	('close_lease', 'running tasks of the caller|queues', 'needed', 'Hands back each of the lease''s tasks, and notifies the workers of each queue'),
	('reap_lost|list_abandoned_sessions|list_stuck_handlers|list_workers|count_startable|list_queues|prune|prune_step|' || :'jobs', 'leases', 'needed',
		'Checks or returns each lease. That of a lost worker is kept for a day'),
	('archive_step|prune_step|prune|' || :'jobs', 'queues|task types', 'needed', 'Statistics and retention are per queue and type'),
	('archive_step|prune_step|prune|list_errors|list_causes|list_workers|counters|explain_copies|explain_duplicates|list_retryable|retry_many|list_duplicates|' || :'jobs', :'leased', 'needed',
		'Reads the running and the finished tasks that are not archived. They share an index, so that completing a task writes no index entry'),
	('archive_step|prune_step|prune|wake_step|release_stale|pause_tasks|' || :'jobs', :'pending' || '|resource keys|signals of|pauses|failed once|one active key', 'capped',
		'Works through a batch of 1,000 to 10,000 rows per step, and continues in the next. `prune` also checks every group whose members it keeps'),
	('list_errors|list_causes', 'retrying|archived failures|halted', 'capped', 'Groups up to `max_tasks` retrying and failed tasks'),
	('list_errors|list_causes|count_expired|queue_stats|queue_activity|metrics|list_counters|list_queues|count_startable', 'queues|task types', 'needed',
		'Reads a count or a sample for each queue and type'),
	('queue_stats|queue_activity|count_waiting|count_blocked|list_fairness_keys|list_counters|metrics', '.', 'needed',
		'Counts the tasks that are not archived, because a counter would make enqueues wait for each other. A sequential scan also reads the pages that archiving has emptied'),
	('count_states', '.', 'capped', 'Reads up to 2,000 tasks of each kind, or all of a namespace with at most 10,000, and a count for each queue and type'),
	('list_upcoming', 'queues|priorit|fairness', 'capped', 'Merges up to 10,000 combinations of queue, priority and fairness key'),
	('list_upcoming', :'pending', 'needed', 'Reads little but index pages, so one more index level nearly doubles them'),
	('wake_step', 'open leases', 'needed', 'Reads the leases to find the kinds of workers from which a wait list may hide tasks'),
	('explain_duplicates|list_retryable|retry_many|list_duplicates', 'one active key', 'needed', 'Reads the history of each key once, to find its newest request'),
	('count_halted_sequences', 'halted', 'capped', 'Counts up to 10,000 sequences'),
	('list_pauses', 'pause', 'needed', 'Returns each pause, and counts its tasks'),
	('explain_scope|list_scopes|explain_sequence', 'blocked by|full resource|in one sequence', 'capped',
		'Counts up to 10,000 waiting tasks per key, and ranks up to 10,000 keys'),
	('list_schedules|list_fairness_weights|list_copies|list_namespaces|list_failure_types', 'schedules|weights|copies|namespaces|task types', 'needed',
		'Reads every row of its list'),
	('declare_schedules|declare_task|compare_declarations', 'schedules|task types', 'needed',
		'Searches the schedules for those of an owner, or locks the types if `on_failure` changes. Both are rare'),
	('adopt_pending|share_keys|scope_warning|expand_id|preview_prune', '.', 'needed',
		'Searches by a type, resource key, end of an ID or age that has no index, which every task would pay for'),
	('find_tasks', '.', 'needed',
		'The whole search. It scans the pending tasks by ID for a filter that has no index, or if the index of a state has over 10,000 tasks (Q55)'),
	('diagnose|explain_key|count_startable|list_queues|list_unhandled|list_stuck_handlers', '.', 'capped',
		'Reads samples of a limited size. `diagnose` takes one for each queue, type and lease');

create view result as
select t.position, t.name as thing, t.usual as size, c.function, s.call, s.pages as usual, l.pages as tenfold
from thing t
join sample s on s.thing = t.name and s.size = t.usual
join sample l on l.thing = t.name and l.size > t.usual and l.call = s.call
join scenario.call c on c.name = s.call;

-- The allowance covers deeper indexes.
create view grown as
select r.*, (select min(w.position) from reason w where r.function ~ ('^(' || w.calls || ')$') and r.thing ~ w.things) as reason
from result r
where r.tenfold > 1.5 * r.usual + 20;

-- Why a call may cost more before a vacuum than after it, in the same form.
create table age_reason (position serial, calls text, things text, why text);
insert into age_reason (calls, things, why) values
	('maintain', 'tasks|windows', 'Must leave nothing behind, so it passes the index entries of all pruned rows'),
	('count_states|find_tasks|metrics|list_.*', 'backlog',
		'Passes the tasks that have ended since the last vacuum, which are at most 2% of the backlog');

create view age_result as
select a.position, a.name as thing, a.kept, c.function, s.call, s.pages as aged, v.pages as vacuumed
from aging a
join age_sample s on s.thing = a.name and s.size = 1
join age_sample v on v.thing = a.name and v.size = 2 and v.call = s.call
join scenario.call c on c.name = s.call;

create view slowed as
select r.*, (select min(w.position) from age_reason w where r.function ~ ('^(' || w.calls || ')$') and r.thing ~ w.things) as reason
from age_result r
where r.aged > 1.5 * r.vacuumed + 20;

select format($$# How the cost of each call grows

`bench/growth --update` writes this page. It runs %s example calls of %s functions and views on PostgreSQL %s, beside the usual number of each
of %s things, and beside ten times that. It counts the pages of the queue's tables and indexes that a call reads or writes, after a vacuum.
A call *grows* if the larger number costs over 1.5 times as many pages, plus 20. `check_invariants` and `recount_tasks` are left out,
because their purpose is to read every row.

## Frequent calls

Each cell has the pages at the usual number and at ten times that, in bold if the call grows. The calls are the first examples in
[integration/scenario](../integration/scenario/scenario.go), and run in a namespace that uses every feature: the claim takes up to 20 tasks, the
completed task has keys, a follower and groups, and maintenance has work to do.
$$, count(distinct call), count(distinct function), current_setting('server_version_num')::integer / 10000, count(distinct thing))
from result;

\set frequent '{enqueue_1,poll_idle,claim_1,complete_1,renew_lease_1,wake_step_1,archive_step_1,prune_step_1,list_causes_all,diagnose_1}'
select string_agg('`' || c.function || '`', ' | ' order by f.place) || E' |\n| --- |' || repeat(' ---: |', count(*)::integer + 1) as heads
from unnest(:'frequent'::text[]) with ordinality f (call, place)
join scenario.call c on c.name = f.call \gset
select '| Thing | Usual | ' || :'heads';

select format('| %s | %s | %s |', r.thing, r.size,
	string_agg(format(case when g.call is null then '%s, %s' else '**%s, %s**' end, r.usual, r.tenfold), ' | ' order by f.place))
from result r
join unnest(:'frequent'::text[]) with ordinality f (call, place) on f.call = r.call
left join grown g on g.thing = r.thing and g.call = r.call
group by r.position, r.thing, r.size
order by r.position;

select $$
## Between two vacuums

Here maintenance has removed 95% of the rows that would start an autovacuum of the table. Each cell has the pages after a vacuum and
before it. Once in five minutes, `prune_step` passes the index entries of all pruned rows, as `maintain` always does.

| Thing | Kept | $$ || :'heads';

select format('| %s | %s | %s |', r.thing, r.kept,
	string_agg(format(case when g.call is null then '%s, %s' else '**%s, %s**' end, r.vacuumed, r.aged), ' | ' order by f.place))
from age_result r
join unnest(:'frequent'::text[]) with ordinality f (call, place) on f.call = r.call
left join slowed g on g.thing = r.thing and g.call = r.call
group by r.position, r.thing, r.kept
order by r.position;

select $$
The calls of scrapes, cron jobs and searches are measured too. These cost over 1.5 times as many pages before the vacuum, plus 20:

| Call | Thing | Pages | Reason |
| --- | --- | ---: | --- |$$;

select distinct on (g.function, g.position)
	format('| `%s` | %s | %s, %s | %s |', g.function, g.thing, g.vacuumed, g.aged, coalesce(w.why, '**None**'))
from slowed g
left join age_reason w on w.position = g.reason
order by g.function, g.position, g.aged desc;

select $$
## Calls that grow

A *capped* cost stops growing at a limit. A *needed* one does not. The pages are those of the thing that costs the call most.

| Call | Grows with | Pages | Kind | Reason |
| --- | --- | ---: | --- | --- |$$;

select format('| `%s` | %s | %s, %s | %s | %s |', g.function,
	(array_agg(g.thing order by g.tenfold desc, g.position))[1] || coalesce(', and ' || nullif(count(distinct g.thing) - 1, 0) || ' more', ''),
	(array_agg(g.usual order by g.tenfold desc, g.position))[1], max(g.tenfold), w.kind, coalesce(w.why, '**None**'))
from grown g
left join reason w on w.position = g.reason
group by g.function, w.position, w.kind, w.why
order by g.function, w.position;

select E'\n## Calls that do not grow\n\n' || string_agg('`' || f.function || '`', ', ' order by f.function)
from (select function from result except select function from grown) f;
