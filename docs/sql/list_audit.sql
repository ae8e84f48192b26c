set pgqueue.actor = 'ada';
set pgqueue.reason = 'the provider is down';
select pgqueue.pause_queue('mail');
-- example
select started_at, actor, action, reason, arguments from pgqueue.list_audit('pause_queue');
