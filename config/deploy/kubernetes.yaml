# Generated from the chart by config/deploy/manifests. See docs/operator/kubernetes.md.
# Three nodes on Kubernetes 1.31 or later.
apiVersion: v1
kind: Namespace
metadata:
  name: onsale
  labels:
    pod-security.kubernetes.io/enforce: restricted
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: onsale
  namespace: onsale
spec:
  podSelector:
    matchLabels: {app.kubernetes.io/name: onsale}
  policyTypes: [Ingress]
  ingress:
    - ports: [{port: 7100}]
    - ports: [{port: 7200}]
      from:
        - namespaceSelector:
            matchLabels:
              onsale-ingress: "true"
        - namespaceSelector:
            matchLabels:
              onsale-monitoring: "true"
    - ports: [{port: 7200}, {port: 7300}]
      from:
        - podSelector:
            matchLabels: {app.kubernetes.io/name: onsale}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: onsale
  namespace: onsale
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app.kubernetes.io/name: onsale}
---
# Gives each node its DNS name. Nodes become ready only after they have found each other.
apiVersion: v1
kind: Service
metadata:
  name: nodes
  namespace: onsale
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
  namespace: onsale
spec:
  selector: {app.kubernetes.io/name: onsale}
  ports:
    - {name: partners, port: 7100, targetPort: partners}
    - {name: https, port: 7200, targetPort: https}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: onsale
  namespace: onsale
spec:
  serviceName: nodes
  replicas: 3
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
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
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
      containers:
        - name: onsale
          image: "onsale:0.5.0"
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          args: [serve, --config, /etc/onsale/$(POD)/onsale.toml]
          env:
            - name: POD
              valueFrom:
                fieldRef: {fieldPath: metadata.name}
            # For `kubectl exec … -- onsale ctl`.
            - name: ONSALE_URL
              value: https://$(POD).nodes.onsale.svc.cluster.local:7200
            - name: ONSALE_CA_CERT
              value: /etc/onsale/$(POD)/nodes.pem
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
          resources:
            limits:
              memory: 2Gi
            requests:
              cpu: "2"
              memory: 2Gi
          # Mounts whole Secrets, because a subPath mount never receives renewed certificates.
          volumeMounts:
            - {name: data, mountPath: /var/lib/onsale}
            - {name: node-1, mountPath: /etc/onsale/onsale-1, readOnly: true}
            - {name: node-2, mountPath: /etc/onsale/onsale-2, readOnly: true}
            - {name: node-3, mountPath: /etc/onsale/onsale-3, readOnly: true}
            - {name: node-4, mountPath: /etc/onsale/onsale-4, readOnly: true}
            - {name: node-5, mountPath: /etc/onsale/onsale-5, readOnly: true}
            - {name: node-6, mountPath: /etc/onsale/onsale-6, readOnly: true}
            - {name: node-7, mountPath: /etc/onsale/onsale-7, readOnly: true}
            - {name: node-8, mountPath: /etc/onsale/onsale-8, readOnly: true}
            - {name: node-9, mountPath: /etc/onsale/onsale-9, readOnly: true}
      volumes:
        # 288 is mode 0440. The optional Secrets let you add a node without restarting the others.
        - {name: node-1, secret: {secretName: node-1, defaultMode: 288}}
        - {name: node-2, secret: {secretName: node-2, defaultMode: 288}}
        - {name: node-3, secret: {secretName: node-3, defaultMode: 288}}
        - {name: node-4, secret: {secretName: node-4, defaultMode: 288, optional: true}}
        - {name: node-5, secret: {secretName: node-5, defaultMode: 288, optional: true}}
        - {name: node-6, secret: {secretName: node-6, defaultMode: 288, optional: true}}
        - {name: node-7, secret: {secretName: node-7, defaultMode: 288, optional: true}}
        - {name: node-8, secret: {secretName: node-8, defaultMode: 288, optional: true}}
        - {name: node-9, secret: {secretName: node-9, defaultMode: 288, optional: true}}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOncePod]
        resources:
          requests: {storage: 20Gi}
