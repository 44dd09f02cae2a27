# The configuration of Prometheus. config/deploy/prepare copies it, and fills in a cluster's nodes, key and paths.
# Unchanged, it watches a cluster on one machine (config/three). Run it from the repository root:
#
#   prometheus --config.file=grafana/prometheus.yaml --web.user-assets=grafana/runbooks \
#     --web.external-url=http://HOST:9090
#
# Alerts and dashboards need the job name `onsale` and a scrape interval of at most 15 seconds. Runbook links start
# with the external URL, so browsers must be able to reach it. See docs/operator/monitoring.md.
global:
  scrape_interval: 5s
  evaluation_interval: 15s
rule_files:
  - alerts/*.yaml
# Without Alertmanager, alerts appear only on dashboards and page nobody. See grafana/alertmanager.yaml.
alerting:
  alertmanagers:
    - static_configs:
        - targets:
            - 127.0.0.1:9093
scrape_configs:
  - job_name: onsale
    # Remove scheme and tls_config for nodes without TLS. The path is relative to this file.
    scheme: https
    tls_config:
      ca_file: ../certs/nodes.pem
    # Nodes that are not on loopback need a key. Put their http.metrics_key into this file.
    # authorization:
    #   credentials_file: metrics.key
    static_configs:
      - targets:
          - 127.0.0.1:7201
          - 127.0.0.1:7202
          - 127.0.0.1:7203
  # List the --metrics-listen address of each `onsale shop`, such as 127.0.0.1:7690. Shops inside nodes need no entry.
  - job_name: onsale-shop
    static_configs:
      - targets: []
    # compose-shop.yaml mounts this file. It need not exist.
    file_sd_configs:
      - files: [/etc/prometheus/shop-targets.yaml]
