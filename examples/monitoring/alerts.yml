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
      - alert: PgqueueTasksFail
        expr: |
          (sum by (namespace, queue) (increase(pgqueue_tasks_failed_total[15m]) + increase(pgqueue_tasks_lost_total[15m])) > 5)
            > sum by (namespace, queue) (increase(pgqueue_tasks_successful_total[15m]) + increase(pgqueue_tasks_discarded_total[15m])) / 9
        labels:
          severity: warning
        annotations:
          summary: "More than a tenth of the tasks in queue {{ $labels.queue }} fail"
          description: "Namespace {{ $labels.namespace }}. Their errors: select * from pgqueue.list_tasks((pgqueue.find_tasks('{FAILED,LOST}')).task_ids)."

      # No figures are no good sign.
      - alert: PgqueueUnwatched
        expr: absent(pgqueue_diagnose_findings)
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: "There are no figures of pgqueue"
          description: "The exporter or the database is down, or the exporter's role may not call pgqueue.diagnose()."
