select pgqueue.declare_schedule('sync', '{"task_name": "sync"}', every => '10 minutes');

-- Nothing is due yet. The result is the time until the next call.
select pgqueue.run_schedules();
