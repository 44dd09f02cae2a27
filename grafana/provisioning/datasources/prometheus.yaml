# The Prometheus server that scrapes the nodes. Set the URL to one that Grafana can reach.
apiVersion: 1
datasources:
  - name: Prometheus
    uid: onsale-prometheus
    type: prometheus
    access: proxy
    url: http://localhost:9090
    isDefault: true
