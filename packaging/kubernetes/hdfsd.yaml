# An HA cluster without ZooKeeper: three JournalNodes, two NameNodes and three DataNodes.
# docs/operators/kubernetes.md explains how to use it.
apiVersion: v1
kind: Namespace
metadata:
  name: hdfsd
  labels:
    pod-security.kubernetes.io/enforce: restricted
    pod-security.kubernetes.io/warn: restricted
---
apiVersion: v1
kind: ServiceAccount
metadata: {name: namenode, namespace: hdfsd}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {name: election, namespace: hdfsd}
rules:
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    verbs: [get, watch, create, patch]
  - apiGroups: [""]
    resources: [services]
    resourceNames: [active]
    verbs: [get, patch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {name: election, namespace: hdfsd}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: election}
subjects:
  - {kind: ServiceAccount, name: namenode, namespace: hdfsd}
---
apiVersion: v1
kind: ConfigMap
metadata: {name: site, namespace: hdfsd}
data:
  # The DataNodes to decommission, separated by spaces.
  exclude: ""
  # src/hdfsd/base/config/site_defaults.py has the source of these settings.
  core-site.xml: |
    <configuration>
      <property><name>fs.defaultFS</name><value>hdfs://hdfsd</value></property>
      <property><name>ipc.client.rpc-timeout.ms</name><value>2000</value></property>
      <property><name>ipc.client.connect.timeout</name><value>800</value></property>
      <property><name>ipc.client.connect.max.retries.on.timeouts</name><value>2</value></property>
      <property><name>hadoop.proxyuser.s3.hosts</name><value>*</value></property>
      <property><name>hadoop.proxyuser.s3.users</name><value>*</value></property>
    </configuration>
  hdfs-site.xml: |
    <configuration>
      <property><name>dfs.nameservices</name><value>hdfsd</value></property>
      <property><name>dfs.ha.namenodes.hdfsd</name><value>namenode-0,namenode-1</value></property>
      <property><name>dfs.ha.namenode.id</name><value>${env.POD_NAME}</value></property>
      <property><name>dfs.namenode.rpc-address.hdfsd.namenode-0</name><value>namenode-0.namenode.hdfsd.svc:8020</value></property>
      <property><name>dfs.namenode.http-address.hdfsd.namenode-0</name><value>namenode-0.namenode.hdfsd.svc:9870</value></property>
      <property><name>dfs.namenode.rpc-address.hdfsd.namenode-1</name><value>namenode-1.namenode.hdfsd.svc:8020</value></property>
      <property><name>dfs.namenode.http-address.hdfsd.namenode-1</name><value>namenode-1.namenode.hdfsd.svc:9870</value></property>
      <property><name>dfs.namenode.rpc-bind-host</name><value>0.0.0.0</value></property>
      <property><name>dfs.namenode.http-bind-host</name><value>0.0.0.0</value></property>
      <property><name>dfs.namenode.shared.edits.dir</name><value>qjournal://journalnode-0.journalnode.hdfsd.svc:8485;journalnode-1.journalnode.hdfsd.svc:8485;journalnode-2.journalnode.hdfsd.svc:8485/hdfsd</value></property>
      <property><name>dfs.ha.automatic-failover.enabled</name><value>true</value></property>
      <property><name>hdfsd.ha.kubernetes.enabled</name><value>true</value></property>
      <property><name>hdfsd.ha.kubernetes.service</name><value>active</value></property>
      <property><name>dfs.ha.fencing.methods</name><value>shell(/bin/true)</value></property>
      <property><name>dfs.client.failover.proxy.provider.hdfsd</name><value>org.apache.hadoop.hdfs.server.namenode.ha.ConfiguredFailoverProxyProvider</value></property>
      <property><name>dfs.namenode.datanode.registration.ip-hostname-check</name><value>false</value></property>
      <property><name>dfs.namenode.name.dir</name><value>/data/name</value></property>
      <property><name>dfs.journalnode.edits.dir</name><value>/data/journal</value></property>
      <property><name>dfs.datanode.data.dir</name><value>/data/blocks</value></property>
      <property><name>dfs.hosts.exclude</name><value>/etc/hadoop/exclude</value></property>
      <property><name>dfs.datanode.synconclose</name><value>true</value></property>
      <property><name>dfs.client.failover.sleep.base.millis</name><value>50</value></property>
      <property><name>dfs.client.failover.sleep.max.millis</name><value>500</value></property>
      <property><name>dfs.client.failover.max.attempts</name><value>1500</value></property>
      <property><name>dfs.client.retry.max.attempts</name><value>1500</value></property>
      <property><name>dfs.client.socket-timeout</name><value>2000</value></property>
      <property><name>dfs.client.block.write.replace-datanode-on-failure.best-effort</name><value>true</value></property>
      <property><name>dfs.webhdfs.socket.connect-timeout</name><value>800ms</value></property>
      <property><name>dfs.http.client.failover.sleep.base.millis</name><value>50</value></property>
      <property><name>dfs.http.client.failover.sleep.max.millis</name><value>500</value></property>
      <property><name>dfs.http.client.failover.max.attempts</name><value>1500</value></property>
      <property><name>hdfsd.ha.standby.hold.timeout</name><value>1500</value></property>
      <property><name>hdfsd.short-timeouts.ignored</name><value>true</value></property>
      <property><name>hdfsd.write.second-replica.required</name><value>true</value></property>
    </configuration>
---
# Clients reach only the NameNodes and DataNodes. Probes come from a pod's own node, which a policy
# never blocks.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: daemons, namespace: hdfsd}
spec:
  podSelector:
    matchExpressions: [{key: app, operator: In, values: [journalnode, namenode, datanode]}]
  policyTypes: [Ingress]
  ingress:
    - ports: [{port: 8020}, {port: 9870}, {port: 9864}, {port: 9866}, {port: 9867}]
    - from:
        - podSelector:
            matchExpressions:
              - {key: app, operator: In, values: [journalnode, namenode, datanode, admin]}
    # Prometheus also reads the pages of the JournalNodes and the controllers.
    - ports: [{port: 8480}, {port: 8018}]
      from:
        - namespaceSelector:
            matchLabels: {kubernetes.io/metadata.name: monitoring}
        - namespaceSelector: {}
          podSelector:
            matchLabels: {app.kubernetes.io/name: prometheus}
---
apiVersion: v1
kind: Service
metadata: {name: journalnode, namespace: hdfsd}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app: journalnode}
  ports: [{name: rpc, port: 8485}, {name: http, port: 8480}]
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: journalnode, namespace: hdfsd}
spec:
  maxUnavailable: 1
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels: {app: journalnode}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: journalnode, namespace: hdfsd}
spec:
  serviceName: journalnode
  replicas: 3
  podManagementPolicy: Parallel
  minReadySeconds: 30
  selector:
    matchLabels: {app: journalnode}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        resources: {requests: {storage: 10Gi}}
  template:
    metadata:
      labels: {app: journalnode}
    spec:
      automountServiceAccountToken: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        fsGroup: 1000
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: DoNotSchedule
          nodeTaintsPolicy: Honor
          labelSelector:
            matchLabels: {app: journalnode}
      volumes:
        - name: site
          configMap: {name: site}
      initContainers:
        - name: prepare
          image: hdfsd:local
          args: [hdfsd, prepare, journalnode]
          env:
            - name: POD_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: site, mountPath: /etc/hadoop}
          securityContext:
            allowPrivilegeEscalation: false
            capabilities: {drop: [ALL]}
      containers:
        - name: journalnode
          image: hdfsd:local
          args: [hdfsd, journalnode]
          env:
            - name: POD_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: site, mountPath: /etc/hadoop}
          securityContext:
            allowPrivilegeEscalation: false
            capabilities: {drop: [ALL]}
          startupProbe:
            httpGet: {path: "/jmx?qry=none:*", port: 8480}
            timeoutSeconds: 5
            periodSeconds: 5
            failureThreshold: 720
          livenessProbe:
            httpGet: {path: "/jmx?qry=none:*", port: 8480}
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: /isReady, port: 8480}
            timeoutSeconds: 5
            periodSeconds: 5
---
apiVersion: v1
kind: Service
metadata: {name: namenode, namespace: hdfsd}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app: namenode}
  ports: [{name: rpc, port: 8020}, {name: http, port: 9870}]
---
# One address for clients that know no HA. The controller of the active NameNode adds the name of its
# pod to the selector.
apiVersion: v1
kind: Service
metadata: {name: active, namespace: hdfsd}
spec:
  publishNotReadyAddresses: true
  selector: {app: namenode}
  ports: [{name: rpc, port: 8020}, {name: http, port: 9870}]
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: namenode, namespace: hdfsd}
spec:
  maxUnavailable: 1
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels: {app: namenode}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: namenode, namespace: hdfsd}
spec:
  serviceName: namenode
  replicas: 2
  podManagementPolicy: Parallel
  minReadySeconds: 30
  selector:
    matchLabels: {app: namenode}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        resources: {requests: {storage: 10Gi}}
  template:
    metadata:
      labels: {app: namenode}
    spec:
      serviceAccountName: namenode
      # The controller examines the process of its NameNode when the heartbeats stop.
      shareProcessNamespace: true
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        fsGroup: 1000
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: DoNotSchedule
          nodeTaintsPolicy: Honor
          labelSelector:
            matchLabels: {app: namenode}
      volumes:
        - name: site
          configMap: {name: site}
      initContainers:
        - name: prepare
          image: hdfsd:local
          args: [hdfsd, prepare, namenode, zkfc]
          env:
            - name: POD_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: site, mountPath: /etc/hadoop}
          securityContext:
            allowPrivilegeEscalation: false
            capabilities: {drop: [ALL]}
      containers:
        - name: namenode
          image: hdfsd:local
          args: [hdfsd, namenode]
          env:
            - name: POD_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: site, mountPath: /etc/hadoop}
          securityContext:
            allowPrivilegeEscalation: false
            capabilities: {drop: [ALL]}
          startupProbe:
            httpGet: {path: "/jmx?qry=none:*", port: 9870}
            timeoutSeconds: 5
            periodSeconds: 5
            failureThreshold: 720
          livenessProbe:
            httpGet: {path: "/jmx?qry=none:*", port: 9870}
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: /isReady, port: 9870}
            timeoutSeconds: 5
            periodSeconds: 5
        - name: zkfc
          image: hdfsd:local
          args: [hdfsd, zkfc]
          env:
            - name: POD_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: site, mountPath: /etc/hadoop}
          securityContext:
            allowPrivilegeEscalation: false
            capabilities: {drop: [ALL]}
          startupProbe:
            httpGet: {path: "/jmx?qry=none:*", port: 8018}
            timeoutSeconds: 5
            periodSeconds: 5
            failureThreshold: 720
          livenessProbe:
            httpGet: {path: "/jmx?qry=none:*", port: 8018}
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: /isReady, port: 8018}
            timeoutSeconds: 5
            periodSeconds: 5
---
apiVersion: v1
kind: Service
metadata: {name: datanode, namespace: hdfsd}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app: datanode}
  ports: [{name: data, port: 9866}, {name: http, port: 9864}]
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: datanode, namespace: hdfsd}
spec:
  maxUnavailable: 1
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels: {app: datanode}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: datanode, namespace: hdfsd}
spec:
  serviceName: datanode
  replicas: 3
  podManagementPolicy: Parallel
  minReadySeconds: 30
  selector:
    matchLabels: {app: datanode}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        resources: {requests: {storage: 100Gi}}
  template:
    metadata:
      labels: {app: datanode}
    spec:
      automountServiceAccountToken: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        fsGroup: 1000
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: DoNotSchedule
          nodeTaintsPolicy: Honor
          labelSelector:
            matchLabels: {app: datanode}
      volumes:
        - name: site
          configMap: {name: site}
      containers:
        - name: datanode
          image: hdfsd:local
          args: [hdfsd, datanode]
          env:
            - name: POD_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: site, mountPath: /etc/hadoop}
          securityContext:
            allowPrivilegeEscalation: false
            capabilities: {drop: [ALL]}
          startupProbe:
            httpGet: {path: "/jmx?qry=none:*", port: 9864}
            timeoutSeconds: 5
            periodSeconds: 5
            failureThreshold: 720
          livenessProbe:
            httpGet: {path: "/jmx?qry=none:*", port: 9864}
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: /isReady, port: 9864}
            timeoutSeconds: 5
            periodSeconds: 5
---
# This job applies the policies of `hdfsd snapshots keep`. With Kerberos, create the Secret
# `snapshots` with a superuser's `keytab` and `principal`, and with `krb5.conf`.
apiVersion: batch/v1
kind: CronJob
metadata: {name: snapshots, namespace: hdfsd}
spec:
  schedule: "*/5 * * * *"
  concurrencyPolicy: Forbid
  startingDeadlineSeconds: 240
  jobTemplate:
    spec:
      backoffLimit: 0
      activeDeadlineSeconds: 1200
      template:
        metadata:
          labels: {app: snapshots}
        spec:
          restartPolicy: Never
          automountServiceAccountToken: false
          securityContext:
            runAsNonRoot: true
            runAsUser: 1000
            fsGroup: 1000
            seccompProfile: {type: RuntimeDefault}
          volumes:
            - name: site
              configMap: {name: site}
            - name: login
              secret: {secretName: snapshots, optional: true, defaultMode: 0440}
          containers:
            - name: snapshots
              image: hdfsd:local
              args: [hdfsd, snapshots, run]
              env:
                - {name: KRB5_CONFIG, value: /etc/login/krb5.conf}
                - {name: KRB5KEYTAB, value: /etc/login/keytab}
                - name: KRB5PRINCIPAL
                  valueFrom: {secretKeyRef: {name: snapshots, key: principal, optional: true}}
              volumeMounts:
                - {name: site, mountPath: /etc/hadoop}
                - {name: login, mountPath: /etc/login, readOnly: true}
              securityContext:
                allowPrivilegeEscalation: false
                capabilities: {drop: [ALL]}
