-- A service declares its schedules at startup.
select pgqueue.declare_schedules('billing', '[
    {"name": "invoices", "task": {"task_name": "write_invoices"}, "cron": "0 6 1 * *", "zone": "Europe/Berlin"},
    {"name": "reminders", "task": {"task_name": "remind"}, "every": "6 hours"}]');

-- Its next version drops the reminders.
select pgqueue.declare_schedules('billing', '[
    {"name": "invoices", "task": {"task_name": "write_invoices"}, "cron": "0 6 1 * *", "zone": "Europe/Berlin"}]');
select name, owner, next_at from pgqueue.list_schedules();
