{{/* The parts that several objects share. */}}

{{- define "onsale.pod" -}}
automountServiceAccountToken: false
enableServiceLinks: false
{{- with .Values.imagePullSecrets }}
imagePullSecrets: {{- toYaml . | nindent 2 }}
{{- end }}
securityContext:
  runAsNonRoot: true
  runAsUser: 65532
  runAsGroup: 65532
  fsGroup: 65532
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
{{- end }}

{{- define "onsale.container" -}}
image: {{ .Values.image | quote }}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
{{- end }}

{{- define "onsale.workers" -}}
{{- with .Values.nodeSelector }}
      nodeSelector: {{- toYaml . | nindent 8 }}
{{- end }}
{{- with .Values.tolerations }}
      tolerations: {{- toYaml . | nindent 8 }}
{{- end }}
{{- end }}

{{- define "onsale.claim" -}}
accessModes: [ReadWriteOncePod]
{{- with .Values.storage.className }}
storageClassName: {{ quote . }}
{{- end }}
resources:
  requests: {storage: {{ .Values.storage.size }}}
{{- end }}

{{/* The rule of a NetworkPolicy for a port and its callers. Kubernetes would read an empty `from` as anyone. */}}
{{- define "onsale.admit" -}}
{{- if .from }}
    - ports: [{port: {{ .port }}}]
      from: {{- toYaml .from | nindent 8 }}
{{- end }}
{{- end }}
