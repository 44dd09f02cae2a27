{{- /* Has the Prometheus Operator scrape the pods, under the job names that the alerts and dashboards expect. */ -}}
{{- if .Capabilities.APIVersions.Has "monitoring.coreos.com/v1/PodMonitor" }}
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: onsale
  namespace: {{ .Release.Namespace }}
  {{- with .Values.monitoring.labels }}
  labels: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  selector:
    matchLabels: {app.kubernetes.io/name: onsale}
  podMetricsEndpoints:
    - port: https
      scheme: https
      interval: 5s
      tlsConfig:
        serverName: onsale.{{ .Release.Namespace }}.svc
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
  namespace: {{ .Release.Namespace }}
  {{- with .Values.monitoring.labels }}
  labels: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  selector:
    matchLabels: {app.kubernetes.io/name: onsale-shop}
  podMetricsEndpoints:
    - port: metrics
      interval: 5s
      relabelings:
        - {targetLabel: job, replacement: onsale-shop}
        - {targetLabel: instance, sourceLabels: [__meta_kubernetes_pod_name]}
{{- end }}
