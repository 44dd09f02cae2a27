{{- /* The job that restores a backup to node 1's volume, and that volume if it is lost. */ -}}
{{- if .Values.restore.from }}
{{- if not .Values.stopped }}
  {{- fail "restore.from is set while the nodes run. First upgrade with stopped=true, and wait until their pods are gone" }}
{{- end }}
{{- if not (lookup "v1" "PersistentVolumeClaim" .Release.Namespace "data-onsale-1") }}
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: data-onsale-1
  namespace: {{ .Release.Namespace }}
  annotations: {helm.sh/resource-policy: keep}
spec: {{- include "onsale.claim" . | nindent 2 }}
---
{{- end }}
apiVersion: batch/v1
kind: Job
metadata:
  name: restore
  namespace: {{ .Release.Namespace }}
spec:
  backoffLimit: 0
  template:
    spec:
      restartPolicy: Never
      {{- include "onsale.pod" . | nindent 6 }}
      {{- include "onsale.workers" . }}
      containers:
        - name: restore
          {{- include "onsale.container" . | nindent 10 }}
          args:
            - restore
            - --in-place
            - {{ printf "--from=%s" .Values.restore.from | quote }}
            - --config=/etc/onsale/onsale-1/onsale.toml
            - /var/lib/onsale
          {{- with .Values.env }}
          env: {{- toYaml . | nindent 12 }}
          {{- end }}
          resources: {{- toYaml .Values.resources | nindent 12 }}
          volumeMounts:
            - {name: data, mountPath: /var/lib/onsale}
            - {name: node-1, mountPath: /etc/onsale/onsale-1, readOnly: true}
      volumes:
        - {name: data, persistentVolumeClaim: {claimName: data-onsale-1}}
        # 288 is mode 0440.
        - {name: node-1, secret: {secretName: node-1, defaultMode: 288}}
{{- end }}
