# Queries for postgres_exporter: --extend.query-path=postgres_exporter.yml
# master keeps them to the database of DATA_SOURCE_NAME, cache_seconds to once a minute.
pgqueue:
  query: select * from pgqueue.metrics
  master: true
  cache_seconds: 55
  metrics:
    - namespace: {usage: LABEL}
    - queue: {usage: LABEL}
    - ready_tasks: {usage: GAUGE, description: 'Tasks that are due and wait'}
    - kept_back_tasks: {usage: GAUGE, description: 'Those of the ready tasks that wait for a resource key'}
    - scheduled_tasks: {usage: GAUGE, description: 'Tasks that are not due yet, retries among them'}
    - running_tasks: {usage: GAUGE, description: 'Tasks that a worker has'}
    - successful_tasks: {usage: GAUGE, description: 'Tasks that succeeded and are still kept'}
    - failed_tasks: {usage: GAUGE, description: 'Tasks that failed on their last attempt and are still kept'}
    - lost_tasks: {usage: GAUGE, description: 'Tasks whose lease expired on the last attempt, and that are still kept'}
    - discarded_tasks: {usage: GAUGE, description: 'Tasks that were discarded and are still kept'}
    - settled_last_minute: {usage: GAUGE, description: 'Tasks that ended in the last minute'}
    - failed_last_minute: {usage: GAUGE, description: 'Those of them that FAILED or were LOST'}
    - oldest_ready_seconds: {usage: GAUGE, description: 'How long the longest waiting task has been due, without those that wait for a resource key'}
    - paused: {usage: GAUGE, description: '1 while the queue is paused'}
    - workers: {usage: GAUGE, description: 'Worker sessions of the namespace'}
    - expired_leases: {usage: GAUGE, description: 'Worker sessions of the namespace whose lease expired and whose tasks have not been reclaimed'}

pgqueue_tasks:
  query: select * from pgqueue.list_counters()
  master: true
  cache_seconds: 55
  metrics:
    - namespace: {usage: LABEL}
    - queue: {usage: LABEL}
    - task_name: {usage: LABEL}
    - successful_total: {usage: COUNTER, description: 'Tasks that finished as SUCCESSFUL'}
    - failed_total: {usage: COUNTER, description: 'Tasks that finished as FAILED'}
    - lost_total: {usage: COUNTER, description: 'Tasks that finished as LOST'}
    - discarded_total: {usage: COUNTER, description: 'Pending tasks that were discarded or cancelled'}
    - timed_total: {usage: COUNTER, description: 'Finished tasks that had started'}
    - waited_seconds_total: {usage: COUNTER, description: 'Time from being due to the start of the last attempt'}
    - ran_seconds_total: {usage: COUNTER, description: 'Run time of the last attempts'}

pgqueue_diagnose:
  query: select check_name, severity::text, count(*) as findings from pgqueue.diagnose() group by 1, 2
  master: true
  cache_seconds: 55
  metrics:
    - check_name: {usage: LABEL}
    - severity: {usage: LABEL}
    - findings: {usage: GAUGE, description: 'What pgqueue.diagnose found, by check and severity'}

pgqueue_stuck:
  query: select count(*) as handlers from pgqueue.list_stuck_handlers()
  master: true
  cache_seconds: 55
  metrics:
    - handlers: {usage: GAUGE, description: 'Tasks still running after their timeout or cancellation'}

pgqueue_startable:
  query: select n as namespace, q as queue, pgqueue.count_startable(array[q], namespace => n) as tasks from pgqueue.list_namespaces() n, pgqueue.list_queues(n) q
  master: true
  metrics:
    - namespace: {usage: LABEL}
    - queue: {usage: LABEL}
    - tasks: {usage: GAUGE, description: 'Tasks that workers could start now, up to 1000'}
