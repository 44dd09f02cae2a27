# Generated from the chart by config/deploy/manifests. See docs/operator/kubernetes.md.
# Shop instances for the nodes of kubernetes.yaml. First create their Secret:
#
#   kubectl -n onsale create secret generic shop --from-file=key --from-file=secrets --from-file=nodes.pem
#
# Then set the public URL and the range of your ingress in your copy, and route that host to the Service.
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: shop
  namespace: onsale
spec:
  podSelector:
    matchLabels: {app.kubernetes.io/name: onsale-shop}
  policyTypes: [Ingress]
  ingress:
    - ports: [{port: 7600}]
      from:
        - namespaceSelector:
            matchLabels:
              onsale-ingress: "true"
    - ports: [{port: 7690}]
      from:
        - namespaceSelector:
            matchLabels:
              onsale-monitoring: "true"
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: shop
  namespace: onsale
spec:
  maxUnavailable: 1
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels: {app.kubernetes.io/name: onsale-shop}
---
apiVersion: v1
kind: Service
metadata:
  name: shop
  namespace: onsale
spec:
  selector: {app.kubernetes.io/name: onsale-shop}
  ports:
    - {name: http, port: 80, targetPort: http}
    - {name: metrics, port: 7690, targetPort: metrics}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: shop
  namespace: onsale
spec:
  replicas: 2
  selector:
    matchLabels: {app.kubernetes.io/name: onsale-shop}
  template:
    metadata:
      labels: {app.kubernetes.io/name: onsale-shop}
      annotations: {prometheus.io/scrape: "true", prometheus.io/port: "7690"}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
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
          image: "onsale:0.5.0"
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          args:
            - shop
            - --public-url=https://tickets.example
            - --trusted-proxies=10.0.0.0/8
            - --nodes=onsale-1.nodes.onsale.svc.cluster.local:7100
            - --nodes=onsale-2.nodes.onsale.svc.cluster.local:7100
            - --nodes=onsale-3.nodes.onsale.svc.cluster.local:7100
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
          resources:
            limits:
              memory: 512Mi
            requests:
              cpu: "1"
              memory: 512Mi
          volumeMounts:
            - {name: ca, mountPath: /etc/onsale, readOnly: true}
      volumes:
        - {name: ca, secret: {secretName: shop, items: [{key: nodes.pem, path: nodes.pem}]}}
