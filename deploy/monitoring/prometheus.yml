# A configuration for Prometheus on a node's host. The alerts and the dashboard expect the job name "enfilade".
global:
  scrape_interval: 15s
  evaluation_interval: 15s
rule_files: [alerts.yml]
scrape_configs:
  - job_name: enfilade
    static_configs:
      - targets: ["127.0.0.1:7800"]  # metrics_listen in node.yaml
        labels: {instance: n1}       # the node's name, since every host has the same address
