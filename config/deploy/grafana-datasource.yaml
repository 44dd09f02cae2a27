# The data source from grafana/provisioning, with the host name that Prometheus has in compose.yaml.
apiVersion: 1
datasources:
  - name: Prometheus
    uid: onsale-prometheus
    type: prometheus
    access: proxy
    url: http://prometheus:9090
    isDefault: true
