-- The audit log of operators' actions. Its rows are inserted and expire, but are never updated.

-- The columns key and action are never null, but are declared nullable so that the "is not null" predicates of their indexes are not
-- trivially true. The planner can then use each index only for queries that filter on its column, and cannot mistakenly pick it for others.
create table pgqueue.audit_part (
	namespace text collate "C" not null,
	id uuid not null,
	key uuid,
	started_at timestamptz not null,
	count bigint not null,
	action text collate "C",
	role_name text not null,
	login_name text not null,
	actor text collate "C",
	reason text,
	selection text,
	arguments jsonb not null,
	primary key (namespace, id)
) with (vacuum_truncate = off);
create index audit_part_key_idx on pgqueue.audit_part (namespace, key, id) where key is not null;
create index audit_part_action_idx on pgqueue.audit_part (namespace, action, id) where action is not null;
create index audit_part_actor_idx on pgqueue.audit_part (namespace, actor, id) where actor is not null;
comment on table pgqueue.audit_part is
'The audit log; read it with list_audit. An entry of the log consists of all rows (parts) with the same key. Concurrent transactions write separate parts of an entry, so that they do not wait for each other.';
comment on column pgqueue.audit_part.namespace is 'Empty for an action on the whole database.';
comment on column pgqueue.audit_part.id is
'A version 7 UUID that sorts in the order of started_at. The lowest ID among the parts of an entry is the ID of the entry.';
comment on column pgqueue.audit_part.key is 'Identifies the entry that this part belongs to.';
comment on column pgqueue.audit_part.count is
'The number of affected tasks, for a call that does not list its tasks in audit_task; otherwise 0.';
comment on column pgqueue.audit_part.arguments is 'The arguments of the part''s first call.';

-- task_id is never null. It is declared nullable so that the planner uses audit_task_task_idx only for queries that filter on task_id (see
-- audit_part above).
create table pgqueue.audit_task (
	namespace text collate "C" not null,
	part_id uuid not null,
	number bigint not null,
	task_id uuid,
	acted_at timestamptz not null,
	arguments jsonb,
	primary key (namespace, part_id, number)
) with (vacuum_truncate = off);
create index audit_task_task_idx on pgqueue.audit_task (namespace, task_id, acted_at) where task_id is not null;
comment on table pgqueue.audit_task is 'The tasks that each part of an audit entry changed.';
comment on column pgqueue.audit_task.number is
'Numbers the tasks of a part from 1 without gaps, so the highest number is the part''s task count.';
comment on column pgqueue.audit_task.arguments is
'The arguments of the call that changed the task; null if they equal audit_part.arguments.';

create table pgqueue.audit_retention (
	namespace text collate "C" not null,
	retention interval not null,
	primary key (namespace)
) with (vacuum_truncate = off);
comment on table pgqueue.audit_retention is
'How long audit entries are kept, for namespaces that override the default; see set_audit_retention.';

create type pgqueue.audit_entry as (
	id uuid,
	started_at timestamptz,
	ended_at timestamptz,
	role_name text,
	login_name text,
	actor text,
	action text,
	reason text,
	selection text,
	arguments jsonb,
	count bigint,
	task_id uuid
);
comment on type pgqueue.audit_entry is 'An operator''s action; see list_audit.
Never null: id, started_at, ended_at, role_name, login_name, action, arguments, count.';
comment on column pgqueue.audit_entry.id is 'The entry''s ID.';
comment on column pgqueue.audit_entry.started_at is
'When the action''s first function call was made. A bulk action can consist of many calls.';
comment on column pgqueue.audit_entry.ended_at is 'When the action''s latest function call was made.';
comment on column pgqueue.audit_entry.role_name is 'The caller''s database role: that of SET ROLE, or else the login role.';
comment on column pgqueue.audit_entry.login_name is 'The login role.';
comment on column pgqueue.audit_entry.actor is 'The person or program that acted, as reported by the caller; see set_audit_context.';
comment on column pgqueue.audit_entry.action is 'The function that was called, such as cancel.';
comment on column pgqueue.audit_entry.reason is 'The reason that the caller gave.';
comment on column pgqueue.audit_entry.selection is 'How the tasks were selected, as the caller described it.';
comment on column pgqueue.audit_entry.arguments is 'The arguments of the first call, without task IDs, payloads and signal values.';
comment on column pgqueue.audit_entry.count is
'How many tasks the action has changed or deleted so far. 0 if the action does not apply to tasks.';
comment on column pgqueue.audit_entry.task_id is
'The first task that the action changed; null if the entry does not list its tasks. See list_audit_tasks.';

create type pgqueue.task_action as (
	entry_id uuid,
	acted_at timestamptz,
	role_name text,
	login_name text,
	actor text,
	action text,
	reason text,
	selection text,
	arguments jsonb
);
comment on type pgqueue.task_action is 'An operator''s action on one task; see list_task_actions.
Never null: entry_id, acted_at, role_name, login_name, action, arguments.';
comment on column pgqueue.task_action.entry_id is 'The audit entry, which may cover more tasks.';
comment on column pgqueue.task_action.acted_at is 'When this task was changed.';
comment on column pgqueue.task_action.role_name is 'The caller''s database role: that of SET ROLE, or else the login role.';
comment on column pgqueue.task_action.login_name is 'The login role.';
comment on column pgqueue.task_action.actor is 'The person or program that acted, as reported by the caller; see set_audit_context.';
comment on column pgqueue.task_action.action is 'The function that was called, such as cancel.';
comment on column pgqueue.task_action.reason is 'The reason that the caller gave.';
comment on column pgqueue.task_action.selection is 'How the tasks were selected, as the caller described it.';
comment on column pgqueue.task_action.arguments is 'The arguments of the call that changed this task.';

create type pgqueue.audited_task as (
	task_id uuid,
	acted_at timestamptz,
	arguments jsonb
);
comment on type pgqueue.audited_task is 'A task of an audit entry; see list_audit_tasks.
Never null: task_id, acted_at, arguments.';
comment on column pgqueue.audited_task.task_id is 'The task, which may have been deleted since.';
comment on column pgqueue.audited_task.acted_at is 'When it was changed.';
comment on column pgqueue.audited_task.arguments is 'The arguments of the call that changed it.';

{{ .functions }}
