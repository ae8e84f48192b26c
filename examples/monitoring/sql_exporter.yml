# For sql_exporter of github.com/justwatchcom/sql_exporter, which is Debian's prometheus-sql-exporter:
#   prometheus-sql-exporter -config.file sql_exporter.yml
# prometheus.yml gives its metrics the same names as those of postgres_exporter.
jobs:
  - name: pgqueue
    interval: 1m
    connections:
      - postgres://pgqueue_exporter@localhost:5432/app
    queries:
      - name: pgqueue
        help: Queues of pgqueue
        labels: [namespace, queue]
        values:
          - ready_tasks
          - kept_back_tasks
          - scheduled_tasks
          - running_tasks
          - successful_tasks
          - failed_tasks
          - lost_tasks
          - discarded_tasks
          - settled_last_minute
          - failed_last_minute
          - oldest_ready_seconds
          - paused
          - workers
          - expired_leases
        query: select * from pgqueue.metrics
        allow_zero_rows: true
      - name: pgqueue_tasks
        help: Monotonic counters of finished tasks
        labels: [namespace, queue, task_name]
        values: [successful_total, failed_total, lost_total, discarded_total, timed_total, waited_seconds_total, ran_seconds_total]
        query: select * from pgqueue.list_counters()
        allow_zero_rows: true
      - name: pgqueue_diagnose
        help: What pgqueue.diagnose found, by check and severity
        labels: [check_name, severity]
        values: [findings]
        query: select check_name, severity::text, count(*) as findings from pgqueue.diagnose() group by 1, 2
      - name: pgqueue_stuck
        help: Tasks still running after their timeout or cancellation
        values: [handlers]
        query: select count(*) as handlers from pgqueue.list_stuck_handlers()
      - name: pgqueue_startable
        help: Tasks that workers could start now, up to 1000
        labels: [namespace, queue]
        values: [tasks]
        query: select n as namespace, q as queue, pgqueue.count_startable(array[q], namespace => n) as tasks from pgqueue.list_namespaces() n, pgqueue.list_queues(n) q
        allow_zero_rows: true
