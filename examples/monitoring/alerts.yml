groups:
  - name: pgqueue
    rules:
      # What pgqueue.diagnose() finds needs no threshold of yours.
      - alert: PgqueueCritical
        expr: pgqueue_diagnose_findings{severity="CRITICAL"} > 0
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: "pgqueue: {{ $labels.check_name }} is critical"
          description: "What was found, and what to do: pgqueue doctor, or select * from pgqueue.diagnose()."
      - alert: PgqueueWarning
        expr: pgqueue_diagnose_findings{severity="WARNING"} > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "pgqueue: a warning about {{ $labels.check_name }}"
          description: "What was found, and what to do: pgqueue doctor, or select * from pgqueue.diagnose()."
      - alert: PgqueueHandlersStuck
        expr: pgqueue_stuck_handlers > 0
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: "Stuck handlers: {{ $value }}"
          description: "pgqueue doctor names the tasks. The log of a Go worker has their stacks."

      # How long a task may wait, and how many may fail, is yours to say.
      - alert: PgqueueTasksWait
        expr: pgqueue_oldest_ready_seconds > 600 and pgqueue_paused == 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "Tasks in queue {{ $labels.queue }} wait for {{ $value | humanizeDuration }}"
          description: "Namespace {{ $labels.namespace }}. Its workers are too few or too slow, or do not serve the queue."

      # increase() misses a counter's first value, so a task type that is new in these 15 minutes counts in full. max ignores a second
      # exporter of the same database.
      - record: namespace_queue:tasks_failed:increase15m
        expr: |
          sum by (namespace, queue) (
              max by (namespace, queue, task_name) (pgqueue_tasks_failed_total + pgqueue_tasks_lost_total)
                unless on (namespace, queue, task_name) last_over_time(pgqueue_tasks_failed_total[1d] offset 15m)
            or
              max by (namespace, queue, task_name) (increase(pgqueue_tasks_failed_total[15m]) + increase(pgqueue_tasks_lost_total[15m]))
          )
      - record: namespace_queue:tasks_not_failed:increase15m
        expr: |
          sum by (namespace, queue) (
              max by (namespace, queue, task_name) (pgqueue_tasks_successful_total + pgqueue_tasks_discarded_total)
                unless on (namespace, queue, task_name) last_over_time(pgqueue_tasks_successful_total[1d] offset 15m)
            or
              max by (namespace, queue, task_name) (increase(pgqueue_tasks_successful_total[15m]) + increase(pgqueue_tasks_discarded_total[15m]))
          )
      - alert: PgqueueTasksFail
        expr: (namespace_queue:tasks_failed:increase15m > 5) > namespace_queue:tasks_not_failed:increase15m / 9
        labels:
          severity: warning
        annotations:
          summary: "More than a tenth of the tasks in queue {{ $labels.queue }} fail"
          description: "Namespace {{ $labels.namespace }}. The newest 50 and their errors: select * from pgqueue.list_tasks((pgqueue.find_tasks('{FAILED,LOST}')).task_ids)."

      # Each exporter fails differently: pgqueue's own reports pgqueue_up 0, justwatchcom's keeps serving its last values, and the others drop
      # the metrics. The last line covers an exporter that has never worked, or is no longer a target.
      - alert: PgqueueUnwatched
        expr: |
          group by (job, instance) (
              pgqueue_up == 0
            or
              sql_exporter_last_scrape_failed{sql_job="pgqueue"} == 1
            or
              up and on (job, instance) last_over_time(pgqueue_diagnose_findings[1d]) unless on (job, instance) pgqueue_diagnose_findings
          )
          or on () absent(pgqueue_diagnose_findings)
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: "pgqueue's metrics are missing or stale"
          description: "The exporter or the database is down, a query timed out, or the exporter's role lacks grant_reader."
