# Loads the Onsale dashboards from this path when Grafana starts.
apiVersion: 1
providers:
  - name: onsale
    folder: Onsale
    type: file
    allowUiUpdates: false
    options:
      path: /etc/grafana/dashboards/onsale
