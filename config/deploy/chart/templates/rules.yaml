{{- /* Gives the Prometheus Operator the rules of grafana/alerts. */ -}}
{{- if .Capabilities.APIVersions.Has "monitoring.coreos.com/v1/PrometheusRule" }}
{{- $groups := list }}
{{- range $path, $_ := .Files.Glob "alerts/*.yaml" }}
  {{- $rules := $.Files.Get $path }}
  {{- with $.Values.monitoring.runbooksUrl }}
    {{- $rules = replace "{{ $externalURL }}/user" (trimSuffix "/" .) $rules }}
  {{- end }}
  {{- $groups = concat $groups (fromYaml $rules).groups }}
{{- end }}
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: onsale
  namespace: {{ .Release.Namespace }}
  {{- with .Values.monitoring.labels }}
  labels: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  groups: {{- toYaml $groups | nindent 4 }}
{{- end }}
