# promtool test rules alerts_test.yml
rule_files:
  - alerts.yml
evaluation_interval: 1m
tests:
  - name: findings
    interval: 1m
    input_series:
      - series: pgqueue_diagnose_findings{check_name="waiting_tasks", severity="CRITICAL"}
        values: 1+0x30
      - series: pgqueue_diagnose_findings{check_name="bloat", severity="WARNING"}
        values: 2+0x30
      - series: pgqueue_diagnose_findings{check_name="settings", severity="OK"}
        values: 1+0x30
    alert_rule_test:
      - eval_time: 1m
        alertname: PgqueueCritical
      - eval_time: 3m
        alertname: PgqueueCritical
        exp_alerts:
          - exp_labels: {severity: critical, check_name: waiting_tasks}
            exp_annotations:
              summary: "pgqueue: waiting_tasks is critical"
              description: "What was found, and what to do: pgqueue doctor, or select * from pgqueue.diagnose()."
      - eval_time: 14m
        alertname: PgqueueWarning
      - eval_time: 16m
        alertname: PgqueueWarning
        exp_alerts:
          - exp_labels: {severity: warning, check_name: bloat}
            exp_annotations:
              summary: "pgqueue: a warning about bloat"
              description: "What was found, and what to do: pgqueue doctor, or select * from pgqueue.diagnose()."
      - eval_time: 30m
        alertname: PgqueueUnwatched

  - name: waiting
    interval: 1m
    input_series:
      - series: pgqueue_oldest_ready_seconds{namespace="default", queue="mail"}
        values: 0+60x30
      - series: pgqueue_paused{namespace="default", queue="mail"}
        values: 0+0x30
      - series: pgqueue_oldest_ready_seconds{namespace="default", queue="paused"}
        values: 0+60x30
      - series: pgqueue_paused{namespace="default", queue="paused"}
        values: 1+0x30
    alert_rule_test:
      - eval_time: 15m
        alertname: PgqueueTasksWait
      - eval_time: 16m
        alertname: PgqueueTasksWait
        exp_alerts:
          - exp_labels: {severity: warning, namespace: default, queue: mail}
            exp_annotations:
              summary: "Tasks in queue mail wait for 16m 0s"
              description: "Namespace default. Its workers are too few or too slow, or do not serve the queue."

  - name: failing
    interval: 1m
    input_series:
      - series: pgqueue_tasks_successful_total{namespace="default", queue="good", task_name="t"}
        values: 0+95x30
      - series: pgqueue_tasks_failed_total{namespace="default", queue="good", task_name="t"}
        values: 0+5x30
      - series: pgqueue_tasks_lost_total{namespace="default", queue="good", task_name="t"}
        values: 0x30
      - series: pgqueue_tasks_discarded_total{namespace="default", queue="good", task_name="t"}
        values: 0x30
      - series: pgqueue_tasks_successful_total{namespace="default", queue="bad", task_name="t"}
        values: 0+80x30
      - series: pgqueue_tasks_failed_total{namespace="default", queue="bad", task_name="t"}
        values: 0+7x30
      - series: pgqueue_tasks_lost_total{namespace="default", queue="bad", task_name="t"}
        values: 0+7x30
      - series: pgqueue_tasks_discarded_total{namespace="default", queue="bad", task_name="t"}
        values: 0x30
      - series: pgqueue_tasks_successful_total{namespace="default", queue="small", task_name="t"}
        values: 0x30
      - series: pgqueue_tasks_failed_total{namespace="default", queue="small", task_name="t"}
        values: 0x10 1x20
      - series: pgqueue_tasks_lost_total{namespace="default", queue="small", task_name="t"}
        values: 0x30
      - series: pgqueue_tasks_discarded_total{namespace="default", queue="small", task_name="t"}
        values: 0x30
    alert_rule_test:
      - eval_time: 20m
        alertname: PgqueueTasksFail
        exp_alerts:
          - exp_labels: {severity: warning, namespace: default, queue: bad}
            exp_annotations:
              summary: "More than a tenth of the tasks in queue bad fail"
              description: "Namespace default. The newest 50 and their errors: select * from pgqueue.list_tasks((pgqueue.find_tasks('{FAILED,LOST}')).task_ids)."

  - name: stuck handlers
    interval: 1m
    input_series:
      - series: pgqueue_stuck_handlers
        values: 0 1 0 3x10
    alert_rule_test:
      - eval_time: 4m
        alertname: PgqueueHandlersStuck
      - eval_time: 6m
        alertname: PgqueueHandlersStuck
        exp_alerts:
          - exp_labels: {severity: warning}
            exp_annotations:
              summary: "Stuck handlers: 3"
              description: "pgqueue doctor names the tasks. The log of a Go worker has their stacks."

  - name: silence
    interval: 1m
    input_series:
      - series: pgqueue_diagnose_findings{check_name="settings", severity="OK"}
        values: 1x10 stale
    alert_rule_test:
      - eval_time: 15m
        alertname: PgqueueUnwatched
      - eval_time: 17m
        alertname: PgqueueUnwatched
        exp_alerts:
          - exp_labels: {severity: critical}
            exp_annotations:
              summary: "pgqueue's metrics are missing or stale"
              description: "The exporter or the database is down, a query timed out, or the exporter's role lacks grant_reader."

  - name: first failures of a new type
    interval: 1m
    input_series:
      - series: pgqueue_tasks_successful_total{namespace="default", queue="new", task_name="t", instance="a"}
        values: _x20 0x20
      - series: pgqueue_tasks_failed_total{namespace="default", queue="new", task_name="t", instance="a"}
        values: _x20 500x20
      - series: pgqueue_tasks_lost_total{namespace="default", queue="new", task_name="t", instance="a"}
        values: _x20 0x20
      - series: pgqueue_tasks_discarded_total{namespace="default", queue="new", task_name="t", instance="a"}
        values: _x20 0x20
    promql_expr_test:
      - expr: count(ALERTS{alertname="PgqueueTasksFail"})
        eval_time: 22m
        exp_samples: [{labels: "{}", value: 1}]
      - expr: ALERTS{alertname="PgqueueTasksFail"}
        eval_time: 38m

  - name: old failures after a gap, from another exporter
    interval: 1m
    input_series:
      - series: pgqueue_tasks_successful_total{namespace="default", queue="old", task_name="t", instance="a"}
        values: 0x20 stale
      - series: pgqueue_tasks_failed_total{namespace="default", queue="old", task_name="t", instance="a"}
        values: 500x20 stale
      - series: pgqueue_tasks_lost_total{namespace="default", queue="old", task_name="t", instance="a"}
        values: 0x20 stale
      - series: pgqueue_tasks_discarded_total{namespace="default", queue="old", task_name="t", instance="a"}
        values: 0x20 stale
      - series: pgqueue_tasks_successful_total{namespace="default", queue="old", task_name="t", instance="b"}
        values: _x60 0x20
      - series: pgqueue_tasks_failed_total{namespace="default", queue="old", task_name="t", instance="b"}
        values: _x60 500x20
      - series: pgqueue_tasks_lost_total{namespace="default", queue="old", task_name="t", instance="b"}
        values: _x60 0x20
      - series: pgqueue_tasks_discarded_total{namespace="default", queue="old", task_name="t", instance="b"}
        values: _x60 0x20
    promql_expr_test:
      - expr: ALERTS{alertname="PgqueueTasksFail"}
        eval_time: 65m

  - name: failed reads
    interval: 1m
    input_series:
      - series: pgqueue_up{job="own", instance="a"}
        values: 1x4 0x20
      - series: pgqueue_diagnose_findings{job="own", instance="a"}
        values: 1x25
      - series: sql_exporter_last_scrape_failed{job="stale", instance="b", sql_job="pgqueue", query="pgqueue"}
        values: 0x4 1x20
      - series: sql_exporter_last_scrape_failed{job="unrelated", instance="c", sql_job="shop", query="orders"}
        values: 1x25
      - series: up{job="dropped", instance="d"}
        values: 1x25
      - series: pgqueue_diagnose_findings{job="dropped", instance="d"}
        values: 1x4 stale
    promql_expr_test:
      - expr: ALERTS{alertname="PgqueueUnwatched"}
        eval_time: 4m
      - expr: count by (job) (ALERTS{alertname="PgqueueUnwatched", alertstate="firing"})
        eval_time: 12m
        exp_samples:
          - {labels: '{job="own"}', value: 1}
          - {labels: '{job="stale"}', value: 1}
          - {labels: '{job="dropped"}', value: 1}
