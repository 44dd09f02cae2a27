# Generated from the chart by config/deploy/manifests. See docs/operator/kubernetes.md.
# Restores node 1's volume while the StatefulSet is scaled to 0. In your copy, set --from to the location of the backup.
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: data-onsale-1
  namespace: onsale
  annotations: {helm.sh/resource-policy: keep}
spec:
  accessModes: [ReadWriteOncePod]
  resources:
    requests: {storage: 20Gi}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: restore
  namespace: onsale
spec:
  backoffLimit: 0
  template:
    spec:
      restartPolicy: Never
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: restore
          image: "onsale:0.5.0"
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          args:
            - restore
            - --in-place
            - "--from=s3://tickets/onsale"
            - --config=/etc/onsale/onsale-1/onsale.toml
            - /var/lib/onsale
          resources:
            limits:
              memory: 2Gi
            requests:
              cpu: "2"
              memory: 2Gi
          volumeMounts:
            - {name: data, mountPath: /var/lib/onsale}
            - {name: node-1, mountPath: /etc/onsale/onsale-1, readOnly: true}
      volumes:
        - {name: data, persistentVolumeClaim: {claimName: data-onsale-1}}
        # 288 is mode 0440.
        - {name: node-1, secret: {secretName: node-1, defaultMode: 288}}
