# Shop instances for the nodes of kubernetes.yaml. See docs/operator/deploy.md. First create their Secret:
#
#   kubectl -n onsale create secret generic shop --from-file=key --from-file=secrets --from-file=nodes.pem
#
# Then set the public URL and the range of your ingress below, and route that host to the Service.
apiVersion: v1
kind: Service
metadata:
  name: shop
  namespace: onsale
spec:
  selector: {app.kubernetes.io/name: onsale-shop}
  ports:
    - {name: http, port: 80, targetPort: http}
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
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: shop
          image: onsale:0.5.0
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
            requests: {cpu: "1", memory: 512Mi}
            limits: {memory: 512Mi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: ca, mountPath: /etc/onsale, readOnly: true}
      volumes:
        - {name: ca, secret: {secretName: shop, items: [{key: nodes.pem, path: nodes.pem}]}}
