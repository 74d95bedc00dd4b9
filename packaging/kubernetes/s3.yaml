# Two S3 gateways for the cluster of hdfsd.yaml. docs/operators/s3.md explains their keys.
apiVersion: v1
kind: Service
metadata: {name: s3, namespace: hdfsd}
spec:
  selector: {app: s3}
  ports: [{name: s3, port: 9878}]
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: s3, namespace: hdfsd}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app: s3}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: s3, namespace: hdfsd}
spec:
  replicas: 2
  selector:
    matchLabels: {app: s3}
  template:
    metadata:
      labels: {app: s3}
    spec:
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: 40
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        seccompProfile: {type: RuntimeDefault}
      volumes:
        - name: site
          configMap: {name: site}
      containers:
        - name: s3
          image: hdfsd:local
          args: [hdfsd, s3]
          volumeMounts:
            - {name: site, mountPath: /etc/hadoop}
          securityContext:
            allowPrivilegeEscalation: false
            capabilities: {drop: [ALL]}
          livenessProbe:
            httpGet: {path: "/jmx?qry=none:*", port: 9879}
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: /isReady, port: 9879}
            timeoutSeconds: 5
            periodSeconds: 5
