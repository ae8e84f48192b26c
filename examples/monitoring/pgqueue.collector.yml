# A collector for sql_exporter of github.com/burningalchemist/sql_exporter. In its own configuration:
#   target: {data_source_name: 'postgres://pgqueue_exporter@localhost:5432/app', collectors: [pgqueue]}
#   collector_files: [pgqueue.collector.yml]
collector_name: pgqueue
min_interval: 55s
metrics:
  - {metric_name: pgqueue_ready_tasks, type: gauge, help: 'Tasks that are due and wait', key_labels: [namespace, queue], values: [ready_tasks], query_ref: metrics}
  - {metric_name: pgqueue_kept_back_tasks, type: gauge, help: 'Those of the ready tasks that wait for a resource key', key_labels: [namespace, queue], values: [kept_back_tasks], query_ref: metrics}
  - {metric_name: pgqueue_scheduled_tasks, type: gauge, help: 'Tasks that are not due yet, retries among them', key_labels: [namespace, queue], values: [scheduled_tasks], query_ref: metrics}
  - {metric_name: pgqueue_running_tasks, type: gauge, help: 'Tasks that a worker has', key_labels: [namespace, queue], values: [running_tasks], query_ref: metrics}
  - {metric_name: pgqueue_successful_tasks, type: gauge, help: 'Tasks that succeeded and are still kept', key_labels: [namespace, queue], values: [successful_tasks], query_ref: metrics}
  - {metric_name: pgqueue_failed_tasks, type: gauge, help: 'Tasks that failed on their last attempt and are still kept', key_labels: [namespace, queue], values: [failed_tasks], query_ref: metrics}
  - {metric_name: pgqueue_lost_tasks, type: gauge, help: 'Tasks whose lease expired on the last attempt, and that are still kept', key_labels: [namespace, queue], values: [lost_tasks], query_ref: metrics}
  - {metric_name: pgqueue_discarded_tasks, type: gauge, help: 'Tasks that were discarded and are still kept', key_labels: [namespace, queue], values: [discarded_tasks], query_ref: metrics}
  - {metric_name: pgqueue_settled_last_minute, type: gauge, help: 'Tasks that ended in the last minute', key_labels: [namespace, queue], values: [settled_last_minute], query_ref: metrics}
  - {metric_name: pgqueue_failed_last_minute, type: gauge, help: 'Those of them that FAILED or were LOST', key_labels: [namespace, queue], values: [failed_last_minute], query_ref: metrics}
  - {metric_name: pgqueue_oldest_ready_seconds, type: gauge, help: 'How long the longest waiting task has been due, without those that wait for a resource key', key_labels: [namespace, queue], values: [oldest_ready_seconds], query_ref: metrics}
  - {metric_name: pgqueue_paused, type: gauge, help: '1 while the queue is paused', key_labels: [namespace, queue], values: [paused], query_ref: metrics}
  - {metric_name: pgqueue_workers, type: gauge, help: 'Worker sessions of the namespace', key_labels: [namespace, queue], values: [workers], query_ref: metrics}
  - {metric_name: pgqueue_expired_leases, type: gauge, help: 'Worker sessions of the namespace whose lease expired and whose tasks have not been reclaimed', key_labels: [namespace, queue], values: [expired_leases], query_ref: metrics}
  - {metric_name: pgqueue_startable_tasks, type: gauge, help: 'Tasks that workers could start now, up to 1000', key_labels: [namespace, queue], values: [tasks], query_ref: startable}
  - {metric_name: pgqueue_diagnose_findings, type: gauge, help: 'What pgqueue.diagnose found, by check and severity', key_labels: [check_name, severity], values: [findings], query_ref: diagnose}
  - {metric_name: pgqueue_stuck_handlers, type: gauge, help: 'Tasks still running after their timeout or cancellation', values: [handlers], query_ref: stuck}
  - {metric_name: pgqueue_tasks_successful_total, type: counter, help: 'Tasks that finished as SUCCESSFUL', key_labels: [namespace, queue, task_name], values: [successful_total], query_ref: counters}
  - {metric_name: pgqueue_tasks_failed_total, type: counter, help: 'Tasks that finished as FAILED', key_labels: [namespace, queue, task_name], values: [failed_total], query_ref: counters}
  - {metric_name: pgqueue_tasks_lost_total, type: counter, help: 'Tasks that finished as LOST', key_labels: [namespace, queue, task_name], values: [lost_total], query_ref: counters}
  - {metric_name: pgqueue_tasks_discarded_total, type: counter, help: 'Pending tasks that were discarded or cancelled', key_labels: [namespace, queue, task_name], values: [discarded_total], query_ref: counters}
  - {metric_name: pgqueue_tasks_timed_total, type: counter, help: 'Finished tasks that had started', key_labels: [namespace, queue, task_name], values: [timed_total], query_ref: counters}
  - {metric_name: pgqueue_tasks_waited_seconds_total, type: counter, help: 'Time from being due to the start of the last attempt', key_labels: [namespace, queue, task_name], values: [waited_seconds_total], query_ref: counters}
  - {metric_name: pgqueue_tasks_ran_seconds_total, type: counter, help: 'Run time of the last attempts', key_labels: [namespace, queue, task_name], values: [ran_seconds_total], query_ref: counters}
queries:
  - query_name: counters
    query: select * from pgqueue.list_counters()
  - query_name: metrics
    query: select * from pgqueue.metrics
  - query_name: diagnose
    query: select check_name, severity::text, count(*) as findings from pgqueue.diagnose() group by 1, 2
  - query_name: stuck
    query: select count(*) as handlers from pgqueue.list_stuck_handlers()
  - query_name: startable
    query: select n as namespace, q as queue, pgqueue.count_startable(array[q], namespace => n) as tasks from pgqueue.list_namespaces() n, pgqueue.list_queues(n) q
