# Generated from the chart by config/deploy/manifests. See docs/operator/kubernetes.md.
# Has the Prometheus Operator scrape the nodes and the shop. It needs the Secret `metrics`.
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: onsale
  namespace: onsale
spec:
  selector:
    matchLabels: {app.kubernetes.io/name: onsale}
  podMetricsEndpoints:
    - port: https
      scheme: https
      interval: 5s
      tlsConfig:
        serverName: onsale.onsale.svc
        ca:
          secret: {name: metrics, key: nodes.pem}
      authorization:
        credentials: {name: metrics, key: metrics.key}
      relabelings:
        - {targetLabel: job, replacement: onsale}
        - {targetLabel: instance, sourceLabels: [__meta_kubernetes_pod_name]}
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: shop
  namespace: onsale
spec:
  selector:
    matchLabels: {app.kubernetes.io/name: onsale-shop}
  podMetricsEndpoints:
    - port: metrics
      interval: 5s
      relabelings:
        - {targetLabel: job, replacement: onsale-shop}
        - {targetLabel: instance, sourceLabels: [__meta_kubernetes_pod_name]}
