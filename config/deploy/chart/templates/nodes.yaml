{{- /* The nodes, and what routes and admits traffic to them. */ -}}
{{- $nodes := int .Values.nodes }}
{{- /* Pods mount the Secrets of nodes that may come later, so that adding one restarts no other. */}}
{{- $mounted := untilStep 1 (int (add1 (max $nodes 9))) 1 }}
{{- if (.Values.resources.limits).cpu }}
  {{- fail "resources.limits.cpu is set, but a throttled node mistakes the delay for a hung disk and exits. Remove it" }}
{{- end }}
{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace "onsale" }}
  {{- $size := (first .spec.volumeClaimTemplates).spec.resources.requests.storage }}
  {{- if ne $size $.Values.storage.size }}
    {{- fail (printf "storage.size differs from the StatefulSet's %s, which cannot change. Follow \"Enlarge the volumes\" in docs/operator/kubernetes.md" $size) }}
  {{- end }}
{{- end }}
# Gives each node its DNS name. Nodes become ready only after they have found each other.
apiVersion: v1
kind: Service
metadata:
  name: nodes
  namespace: {{ .Release.Namespace }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app.kubernetes.io/name: onsale}
  ports:
    - {name: peers, port: 7300, targetPort: peers}
---
# Routes client traffic to the nodes that are ready.
apiVersion: v1
kind: Service
metadata:
  name: onsale
  namespace: {{ .Release.Namespace }}
spec:
  selector: {app.kubernetes.io/name: onsale}
  ports:
    - {name: partners, port: 7100, targetPort: partners}
    - {name: https, port: 7200, targetPort: https}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: onsale
  namespace: {{ .Release.Namespace }}
spec:
  podSelector:
    matchLabels: {app.kubernetes.io/name: onsale}
  policyTypes: [Ingress]
  ingress:
    - ports: [{port: 7100}]
    {{- $callers := concat (default list .Values.access.ingress) (default list .Values.access.monitoring) }}
    {{- include "onsale.admit" (dict "port" 7200 "from" $callers) }}
    - ports: [{port: 7200}, {port: 7300}]
      from:
        - podSelector:
            matchLabels: {app.kubernetes.io/name: onsale}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: onsale
  namespace: {{ .Release.Namespace }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app.kubernetes.io/name: onsale}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: onsale
  namespace: {{ .Release.Namespace }}
spec:
  serviceName: nodes
  replicas: {{ ternary 0 $nodes .Values.stopped }}
  # Pod onsale-N is node N, unless it took over the pod of a removed node.
  ordinals: {start: 1}
  # No node is ready until the others are running.
  podManagementPolicy: Parallel
  minReadySeconds: 30
  persistentVolumeClaimRetentionPolicy: {whenDeleted: Retain, whenScaled: Retain}
  selector:
    matchLabels: {app.kubernetes.io/name: onsale}
  template:
    metadata:
      labels: {app.kubernetes.io/name: onsale}
    spec:
      {{- include "onsale.pod" . | nindent 6 }}
      {{- include "onsale.workers" . }}
      terminationGracePeriodSeconds: 35
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {app.kubernetes.io/name: onsale}
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {app.kubernetes.io/name: onsale}
      {{- if and .Values.newCluster (eq $nodes 1) }}
      initContainers:
        - name: new-cluster
          {{- include "onsale.container" . | nindent 10 }}
          args: [new-cluster, /var/lib/onsale]
          resources: {{- toYaml .Values.resources | nindent 12 }}
          volumeMounts:
            - {name: data, mountPath: /var/lib/onsale}
      {{- end }}
      containers:
        - name: onsale
          {{- include "onsale.container" . | nindent 10 }}
          args: [serve, --config, /etc/onsale/$(POD)/onsale.toml]
          env:
            - name: POD
              valueFrom:
                fieldRef: {fieldPath: metadata.name}
            # For `kubectl exec … -- onsale ctl`.
            - name: ONSALE_URL
              value: https://$(POD).nodes.{{ .Release.Namespace }}.svc.cluster.local:7200
            - name: ONSALE_CA_CERT
              value: /etc/onsale/$(POD)/nodes.pem
            {{- with .Values.env }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          ports:
            - {name: partners, containerPort: 7100}
            - {name: https, containerPort: 7200}
            - {name: peers, containerPort: 7300}
          # Allows half an hour for reading the log.
          startupProbe:
            httpGet: {scheme: HTTPS, port: https, path: /healthz}
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 900
          # Not /readyz: a restart cannot help a node that waits for a majority.
          livenessProbe:
            httpGet: {scheme: HTTPS, port: https, path: /healthz}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: {scheme: HTTPS, port: https, path: /readyz}
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 3
          # Lets load balancers remove the pod before it closes its ports.
          lifecycle:
            preStop:
              sleep: {seconds: 5}
          # No CPU limit: a throttled node mistakes the delay for a hung disk and exits.
          resources: {{- toYaml .Values.resources | nindent 12 }}
          # Mounts whole Secrets, because a subPath mount never receives renewed certificates.
          volumeMounts:
            - {name: data, mountPath: /var/lib/onsale}
            {{- range $mounted }}
            - {name: node-{{ . }}, mountPath: /etc/onsale/onsale-{{ . }}, readOnly: true}
            {{- end }}
      volumes:
        # 288 is mode 0440. The optional Secrets let you add a node without restarting the others.
        {{- range $mounted }}
        - {name: node-{{ . }}, secret: {secretName: node-{{ . }}, defaultMode: 288{{ if gt . (min $nodes 3) }}, optional: true{{ end }}}}
        {{- end }}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec: {{- include "onsale.claim" . | nindent 8 }}
