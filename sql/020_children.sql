-- This migration adds child tasks, which a handler spawns in a step and can then wait for.

alter type pgqueue.step_kind add value 'CHILDREN';
alter type pgqueue.step_kind add value 'CHILD_WAIT';
comment on type pgqueue.step_kind is
'The function that made a step: save_step (STEP), sleep (SLEEP), await_signal or await_any_signal (SIGNAL), spawn_children (CHILDREN) or await_children (CHILD_WAIT).';

create type pgqueue.child_condition as enum ('ALL', 'FIRST', 'FIRST_SUCCESS');
comment on type pgqueue.child_condition is
'What await_children waits for. ALL: every child has finished. FIRST: one has finished. FIRST_SUCCESS: one has succeeded, or all have finished.';

alter table pgqueue.step
	add column group_id uuid,
	add column until pgqueue.child_condition;
comment on column pgqueue.step.group_id is 'The group of the children that this step spawned or waits for. No task has this ID.';
comment on column pgqueue.step.until is
'The condition of an await_children step; null for other steps. The result of such a step (see _child_outcomes) is exempt from the size limit of steps, so only list_children reads it.';

alter table pgqueue.group_member
	add column parent_id uuid,
	add column ordinals integer[],
	add column changed_at timestamptz;
comment on column pgqueue.group_member.parent_id is
'For a child task, the task that spawned it. Null for other members, whose waiting task is identified by group_id.';
comment on column pgqueue.group_member.ordinals is
'For a child task, the 1-based positions of the items of spawn_children that resulted in this task.';
comment on column pgqueue.group_member.changed_at is
'When state was last written. It determines the order in which children finished, once their tasks have been deleted.';

create type pgqueue.child_task as (
	step text,
	ordinal integer,
	task_id uuid,
	name text,
	status pgqueue.task_status,
	first boolean,
	result jsonb,
	result_lost boolean,
	error text
);
comment on type pgqueue.child_task is
'A child task; see list_children. name and status are null if the child was deleted without its outcome being recorded, for example by a manual DELETE.
Never null: step, ordinal, task_id, first, result_lost.';
comment on column pgqueue.child_task.step is 'The name that was passed to spawn_children.';
comment on column pgqueue.child_task.ordinal is
'The 1-based position of the child''s request among the items passed to spawn_children. Items that are deduplicated by a key share one task.';
comment on column pgqueue.child_task.first is
'True for the child that ended a wait for FIRST or FIRST_SUCCESS. Always false unless the as_of argument of list_children names that wait.';
comment on column pgqueue.child_task.result_lost is
'True if the child succeeded but its result is no longer available, for example because its window key matched a task that had already been deleted.';
comment on column pgqueue.child_task.error is 'The last error of a child that has not succeeded.';

{{ .functions }}
