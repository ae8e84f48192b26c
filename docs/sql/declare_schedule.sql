-- Weekdays at 09:00 Berlin time. The active key keeps runs from piling up.
select pgqueue.declare_schedule('daily report', '{"task_name": "report", "active_key": "daily"}', '0 9 * * mon-fri', zone => 'Europe/Berlin');

-- Every ten minutes.
select pgqueue.declare_schedule('sync', '{"task_name": "sync"}', every => '10 minutes');
