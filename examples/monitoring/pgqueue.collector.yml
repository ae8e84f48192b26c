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
  - {metric_name: pgqueue_diagnose_findings, type: gauge, help: 'What pgqueue.diagnose found, by check and severity', key_labels: [check_name, severity], values: [findings], query_ref: diagnose}
  - {metric_name: pgqueue_stuck_handlers, type: gauge, help: 'Tasks still running after their timeout or cancellation', values: [handlers], query_ref: stuck}
queries:
  - query_name: metrics
    query: select * from pgqueue.metrics
  - query_name: diagnose
    query: select check_name, severity::text, count(*) as findings from pgqueue.diagnose() group by 1, 2
  - query_name: stuck
    query: select count(*) as handlers from pgqueue.list_stuck_handlers()
