package integration_test

import (
	"testing"

	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
	"github.com/pgqueue/pgqueue/internal/slow"
)

// profilesSQL defines the CTE "profile", which lists the combinations of planner settings that a function may have. See
// functions/README.md.
const profilesSQL = `, profile (name, settings) as (values
	('lookup', '{enable_seqscan=off}'::text[]),
	('hot', '{enable_seqscan=off,cpu_index_tuple_cost=100,plan_cache_mode=force_generic_plan,jit=off}'),
	('indexed', '{enable_seqscan=off,enable_bitmapscan=off,random_page_cost=0,cpu_index_tuple_cost=100,plan_cache_mode=force_generic_plan,jit=off}'),
	('custom', '{enable_seqscan=off,plan_cache_mode=force_custom_plan,jit=off}'),
	('free', '{jit=off}')
)
`

// R1 and the project's other rules for function definitions (functionRules) are checked against the system catalogs.
func TestR1_FunctionContract(t *testing.T) {
	slow.Test(t)
	NotOnCitus(t, "functions and tables are fitted to the cluster there")
	t.Parallel()
	e := NewEnv(t, RealClock)
	if n := Value[int](t, e.Pool, FunctionsSQL+"select count(*) from function where public"); n < 30 {
		t.Fatalf("%d public functions", n)
	}
	for rule, query := range functionRules {
		Breaches(t, e.Pool, rule, query)
	}
}

// TestR2_BodyContract checks the source text of each function against bodyRules. If these patterns miss a reference to a pgqueue object
// without its schema, the reference fails at run time, because the functions' search_path does not include pgqueue.
func TestR2_BodyContract(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	e := NewEnv(t, RealClock)
	for rule, query := range bodyRules {
		Breaches(t, e.Pool, rule, query)
	}
}

var functionRules = map[string]string{
	"public functions are SECURITY DEFINER": FunctionsSQL + `
		select signature from function where public and prokind = 'f' and not prosecdef`,
	"procedures, which cannot be SECURITY DEFINER, access no table and schema-qualify operators": FunctionsSQL + `
		select signature from function
		where prokind = 'p' and (prosecdef or prosrc ~ '\mpgqueue\.(task|attempt|lease|unique_\w+|task_type|queue)\M' or prosrc ~ '[^:<>=]\s[-+*/<>=]+\s')`,
	"internal functions are SECURITY INVOKER": FunctionsSQL + `
		select signature from function where not public and prosecdef`,
	"a public function pins its search path": FunctionsSQL + `
		select format('%s: %s', signature, proconfig) from function
		where public and prokind = 'f' and not 'search_path=pg_catalog, pg_temp' = any (coalesce(proconfig, '{}'))`,
	"an internal function has no settings, except that PL/pgSQL may have a planner profile": FunctionsSQL + profilesSQL + `
		select format('%s: %s', signature, proconfig) from function
		where not public and proconfig is not null and (language = 'sql' or proconfig not in (select settings from profile))`,
	"a public function has one planner profile and no other settings": FunctionsSQL + profilesSQL + `
		select format('%s: %s', signature, proconfig) from function
		where public and prokind = 'f' and proconfig[2:] in (select settings from profile) is not true`,
	"public functions that call _on_ended or _reap_lease set plan_cache_mode": FunctionsSQL + `
		select signature from function
		where public and prosrc ~ 'pgqueue\.(_on_ended|_reap_lease)\(' and coalesce(proconfig::text, '') !~ 'plan_cache_mode=force_(custom|generic)_plan'`,
	"public functions call _authorized with their own name and namespace": FunctionsSQL + `
		select signature from function
		where public and prokind = 'f' and 'namespace' = any (parameters)
			and prosrc !~ format('pgqueue\._authorized\(''%s'', %s\.namespace(, null)?\)', name, name)`,
	"PUBLIC has no EXECUTE privilege": FunctionsSQL + `
		select signature from function where exists (
			select from aclexplode(coalesce(proacl, acldefault('f', proowner))) a where a.grantee = 0)`,
	"a public function has a comment": FunctionsSQL + `
		select signature from function where public and coalesce(obj_description(oid, 'pg_proc'), '') = ''`,
	"a comment names the errors that the body raises": FunctionsSQL + `
		select format('%s: %s', signature, c[1]) from function, regexp_matches(prosrc, 'errcode = ''(\w+)''', 'g') c
		where public and obj_description(oid, 'pg_proc') !~ c[1]`,
	"parameters of public functions are snake_case without a p_ or v_ prefix": FunctionsSQL + `
		select format('%s: %s', signature, a) from function, unnest(parameters) a where public and (a !~ '^[a-z]([a-z_]*[a-z])?$' or a ~ '^[pv]_')`,
	"every parameter has a name": FunctionsSQL + `
		select signature from function where pronargs > 0 and (parameters is null or '' = any (parameters))`,
	"parameters of internal functions begin with p_": FunctionsSQL + `
		select format('%s: %s', signature, a) from function, unnest(parameters) a where not public and a !~ '^p_[a-z_]*[a-z]$'`,
	"a public function takes an optional namespace": FunctionsSQL + `
		select signature from function
		where public and pronargs > 0 and name not in ('fingerprint', 'next_tick', 'cron_warning', 'distribute', 'require_match', 'set_audit_context')
			and coalesce(array_position(parameters, 'namespace'), 0) <= pronargs - pronargdefaults`,
	"enqueue functions require only their first argument": FunctionsSQL + `
		select signature from function where name ~ '^(try_)?enqueue' and pronargdefaults <> pronargs - 1`,
	"the enqueue functions take the same arguments": FunctionsSQL + `
		select f.signature from function f, function g
		where f.name ~ '^(try_)?enqueue(_unique)?$' and g.name = 'enqueue' and f.parameters <> g.parameters`,
	"a public function is parallel unsafe, because _reject_restricted_operation is": FunctionsSQL + `
		select signature from function where public and proparallel <> 'u'`,
	"a subtransaction cannot run in a parallel worker": FunctionsSQL + `
		select signature from function where prosrc ~ '\mexception\s+when\M' and proparallel <> 'u'`,
	"non-volatile functions call no volatile function": FunctionsSQL + `
		select format('%s calls %s', f.signature, g.name) from function f, function g
		where f.provolatile <> 'v' and g.provolatile = 'v' and not g.public and g.name not in ('_now', '_reject_restricted_operation') and f.prosrc ~ ('pgqueue\.' || g.name || '\(')`,
	"public functions are PL/pgSQL": FunctionsSQL + `
		select signature from function where public and language <> 'plpgsql'`,
	"an SQL function writes nothing": FunctionsSQL + `
		select signature from function where language = 'sql' and prosrc ~* '\m(insert|update|delete|merge|truncate)\M'`,
	"all functions are SQL or PL/pgSQL": FunctionsSQL + `
		select signature from function where language not in ('sql', 'plpgsql')`,
	"no function is LEAKPROOF": FunctionsSQL + `
		select signature from function where proleakproof`,
}

// bodyRules maps each rule for function bodies to a query that lists its violations.
//
// PostgreSQL caches only 32 compiled regular expressions. So a query that builds one per table must match it against all functions before
// it moves on to the next table. In the opposite order, every match would compile its expression again, which is very slow.
var bodyRules = map[string]string{
	"table names are schema-qualified": FunctionsSQL + `
		select format('%s: %s', f.signature, c.relname) from pg_class c,
			lateral (select * from function where prosrc ~ ('\m(from|join|into|update|using)\s+(only\s+)?' || c.relname || '\M(?!\.)') offset 0) f
		where c.relnamespace = 'pgqueue'::regnamespace and c.relkind in ('r', 'p', 'v')`,
	"function calls are schema-qualified": FunctionsSQL + `
		select format('%s: %s', f.signature, g.name) from function f, regexp_matches(f.prosrc, '[.\w]+(?=\()', 'g') called, function g
		where called[1] = g.name and (g.name ~ '^_' or g.name ~ '_.*_')`,
	"type names are schema-qualified": FunctionsSQL + `
		select format('%s: %s', f.signature, y.typname) from function f, regexp_matches(f.prosrc, '::\s*(\w+)\M(?!\.)', 'g') cast_to, pg_type y
		where y.typnamespace = 'pgqueue'::regnamespace and cast_to[1] = y.typname`,
	"only _end_tasks and the two completion functions end a task": FunctionsSQL + `
		select f.signature from function f where f.prosrc ~ '\mfinished_at = (?!null|excluded)' and f.name not in ('_end_tasks', 'complete', 'complete_many')`,
	"ended tasks are passed to _on_ended": FunctionsSQL + `
		select f.signature from function f
		where f.name <> '_end_tasks' and f.prosrc ~ '\mfinished_at = (?!null)|pgqueue\._end_tasks\('
			and f.prosrc !~ 'pgqueue\.(_to_release|_end_tasks)\(.*pgqueue\._on_ended\('`,
	"an update that makes a task claimable, or moves it in the claim index, sets requeued_at": FunctionsSQL + `
		select f.signature from function f, regexp_matches(f.prosrc, 'update pgqueue\.task_live t\s+?(set .*?)\s+where t\.namespace', 'g') m
		where m[1] ~ '(set|,)\s+(claimable|queue|priority|lane|run_after) = (?!false)' and m[1] !~ '\mrequeued_at = '
			and f.name <> '_revive' -- it calls _set_waits`,
	"a function that writes and is only for operators records itself in the audit log": FunctionsSQL + `
		select f.signature from function f
		where f.public and f.provolatile = 'v'
			and not exists (select from unnest('{PRODUCER,WORKER,READER}'::pgqueue.role_kind[]) k where pgqueue._grant_covers(k, f.name))
			and f.prosrc !~ format('pgqueue\._audit\(\w+, ''%s''|pgqueue\._grant\(', f.name)
			and not exists (select from function g -- the body that it shares with rollbacks
				where g.name in ('_declare_type', '_declare_scope') and f.prosrc ~ format('pgqueue\.%s\(', g.name)
					and g.prosrc ~ format('pgqueue\._audit\(\w+, ''%s''', f.name))
			and not (f.name in ('discard_many', 'retry_many') and f.prosrc ~ 'pgqueue\._audit\(') -- as the single call, in the entry of its bulk action
			and f.name not in ('renew_grants', 'distribute') -- they change no task, setting or grant`,
	"the audit log is append-only, except for pruning": FunctionsSQL + `
		select f.signature from function f
		where f.prosrc ~ 'update pgqueue\.audit_' or f.prosrc ~ 'delete from pgqueue\.audit_(part|task)' and f.name <> '_apply_by_ctid'`,
	"only _revive and retry_many revive a task": FunctionsSQL + `
		select f.signature from function f where f.prosrc ~ '\mfinished_at = null' and f.name not in ('_revive', 'retry_many')`,
	"deleted tasks are passed to _on_deleted": FunctionsSQL + `
		select f.signature from function f
		where f.prosrc ~ 'delete from pgqueue\.task(_live|_history)? ' and f.prosrc !~ 'pgqueue\._on_deleted\('
			and f.name not in ('delete_namespace', '_archive', '_reopen_locked', '_pin_shard')`,
	"only _now reads a clock": FunctionsSQL + `
		select f.signature from function f
		where f.name <> '_now' and f.prosrc ~* '\m(now\(\)|(clock|statement|transaction)_timestamp\(|current_(timestamp|time|date)|localtime)'`,
	"a write to a table names one namespace": FunctionsSQL + `
		select format('%s: %s', f.signature, c[1]) from function f,
			regexp_matches(f.prosrc, '\m((?:update|delete from) pgqueue\.\w+ \w+\M[^;]*)', 'g') c
		where c[1] !~ 'namespace = (v_namespace|p_namespace|p_lease\.namespace|p_schedule\.namespace|coalesce\(\w+\.namespace, ''default''\))'`,
	"ON CONFLICT DO NOTHING has no target, which would miss the index that REINDEX CONCURRENTLY builds": FunctionsSQL + `
		select f.signature from function f where f.prosrc ~ '\mon\s+conflict\s+(\([^)]*\)|on\s+constraint\s+\w+)\s+do\s+nothing\M'`,
	"an insert that relies on a primary key without a conflict target calls _require_primary_key": FunctionsSQL + `
		select format('%s: %s', f.signature, c[2])
		from function f, regexp_matches(regexp_replace(f.prosrc, '--[^\n]*', '', 'g'), '\m(insert into (pgqueue\.\w+)[^;]*)', 'g') c
		where (c[1] ~ '\mon\s+conflict\s+do\M' or c[2] ~ '\.unique_' and c[1] !~ '\mon\s+conflict\M')
			and strpos(c[1], format('pgqueue._require_primary_key(%L)', c[2])) = 0`,
	"no volatile function in a set list": FunctionsSQL + `
		select f.signature from function f, regexp_matches(f.prosrc, '\m(update pgqueue\.(?:(?!\mwhere\M|\mfrom\M|;).)*)', 'g') c, function g
		where g.provolatile = 'v' and strpos(c[1], 'pgqueue.' || g.name || '(') > 0`,
	"advisory locks and notifications are for public functions, and what they call directly": FunctionsSQL + `
		select f.signature from function f where not f.public and f.prosrc ~ '\mpg_(notify|(try_)?advisory)'
			and f.name <> '_take_rotation' -- it never waits, and takes its lock in a statement without tables
			and f.name not in ('_await_peer_lock', '_take_peer_lock') -- the peer lock is a hint for the polls of one node, and its wait is bounded
			and f.name not in ('_mark_claim', '_is_latest_version', '_queues_to_notify', '_has_open_writers') -- they never wait, and run on the node that has the row
			and exists (select from function g where not g.public and strpos(g.prosrc, 'pgqueue.' || f.name || '(') > 0
				and g.name not in ('_enqueue_failure_tasks', '_withdraw_failure_task', '_move_ahead', '_end_tasks', '_hand_back', '_reap_tasks') -- their callers know only the tasks that they were given
				and (g.name, f.name) <> ('_replace_tasks', '_notify')) -- its callers notify only for new tasks`,
	"no function reads a constraint or table name from error diagnostics": FunctionsSQL + `
		select f.signature from function f where f.prosrc ~ '(constraint_name|table_name)\M' and f.prosrc ~ 'get stacked diagnostics'`,
}
