{{- /* Shop instances, and what routes and admits traffic to them. */ -}}
{{- if .Values.shop.enabled }}
apiVersion: v1
kind: Service
metadata:
  name: shop
  namespace: {{ .Release.Namespace }}
spec:
  selector: {app.kubernetes.io/name: onsale-shop}
  ports:
    - {name: http, port: 80, targetPort: http}
    - {name: metrics, port: 7690, targetPort: metrics}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: shop
  namespace: {{ .Release.Namespace }}
spec:
  podSelector:
    matchLabels: {app.kubernetes.io/name: onsale-shop}
  policyTypes: [Ingress]
  ingress:
    {{- include "onsale.admit" (dict "port" 7600 "from" .Values.access.ingress) }}
    {{- include "onsale.admit" (dict "port" 7690 "from" .Values.access.monitoring) }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: shop
  namespace: {{ .Release.Namespace }}
spec:
  maxUnavailable: 1
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels: {app.kubernetes.io/name: onsale-shop}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: shop
  namespace: {{ .Release.Namespace }}
spec:
  replicas: {{ .Values.shop.replicas }}
  selector:
    matchLabels: {app.kubernetes.io/name: onsale-shop}
  template:
    metadata:
      labels: {app.kubernetes.io/name: onsale-shop}
      annotations: {prometheus.io/scrape: "true", prometheus.io/port: "7690"}
    spec:
      {{- include "onsale.pod" . | nindent 6 }}
      # Each version is spread by itself, so that a rollout does not end with all pods on one worker.
      topologySpreadConstraints:
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: DoNotSchedule
          nodeTaintsPolicy: Honor
          matchLabelKeys: [pod-template-hash]
          labelSelector:
            matchLabels: {app.kubernetes.io/name: onsale-shop}
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          matchLabelKeys: [pod-template-hash]
          labelSelector:
            matchLabels: {app.kubernetes.io/name: onsale-shop}
      containers:
        - name: shop
          {{- include "onsale.container" . | nindent 10 }}
          args:
            - shop
            - --public-url={{ .Values.shop.publicUrl }}
            {{- range .Values.shop.trustedProxies }}
            - --trusted-proxies={{ . }}
            {{- end }}
            {{- range until (int .Values.nodes) }}
            - --nodes=onsale-{{ add1 . }}.nodes.{{ $.Release.Namespace }}.svc.cluster.local:7100
            {{- end }}
            - --ca-cert=/etc/onsale/nodes.pem
            - --listen=0.0.0.0:7600
            - --metrics-listen=0.0.0.0:7690
          env:
            - {name: ONSALE_SHOP_KEY, valueFrom: {secretKeyRef: {name: shop, key: key}}}
            - {name: ONSALE_SHOP_SECRETS, valueFrom: {secretKeyRef: {name: shop, key: secrets}}}
          ports:
            - {name: http, containerPort: 7600}
            - {name: metrics, containerPort: 7690}
          # Not /healthz/sales: a Service cannot fall back to pods that are not ready.
          readinessProbe:
            httpGet: {port: http, path: /healthz}
          lifecycle:
            preStop:
              sleep: {seconds: 5}
          resources: {{- toYaml .Values.shop.resources | nindent 12 }}
          volumeMounts:
            - {name: ca, mountPath: /etc/onsale, readOnly: true}
      volumes:
        - {name: ca, secret: {secretName: shop, items: [{key: nodes.pem, path: nodes.pem}]}}
{{- end }}
