# Keep one of the three jobs. honor_labels keeps the label namespace from being replaced by a target's, as in Kubernetes.
global:
  scrape_interval: 1m
rule_files:
  - alerts.yml
scrape_configs:
  - job_name: pgqueue # pgqueue maintain, or pgqueueprom.Handler
    honor_labels: true
    static_configs:
      - targets: [localhost:7433]
  - job_name: postgres_exporter
    honor_labels: true
    static_configs:
      - targets: [localhost:9187] # 9399 is the port of burningalchemist/sql_exporter, which needs no more either
  - job_name: sql_exporter # of justwatchcom
    honor_labels: true
    static_configs:
      - targets: [localhost:9237]
    metric_relabel_configs:
      # sql_pgqueue{col="ready_tasks"} becomes pgqueue_ready_tasks, as postgres_exporter calls it.
      - source_labels: [__name__, col]
        regex: sql_(pgqueue.*);(.+)
        target_label: __name__
        replacement: ${1}_${2}
      - regex: col
        action: labeldrop
