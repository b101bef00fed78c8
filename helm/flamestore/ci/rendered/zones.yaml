---
# Source: flamestore/templates/networkpolicy.yaml
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: profiles-flamestore
  namespace: observability
  labels:
    helm.sh/chart: flamestore-0.8.0-dev
    app.kubernetes.io/name: flamestore
    app.kubernetes.io/instance: profiles
    app.kubernetes.io/version: "0.8.0-dev"
    app.kubernetes.io/managed-by: Helm
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: flamestore
      app.kubernetes.io/instance: profiles
  policyTypes: [Ingress]
  ingress:
    - ports:
        - port: http2
    # The processes among themselves: calls, and gossip over TCP and UDP.
    - from:
        - podSelector:
            matchLabels:
              app.kubernetes.io/name: flamestore
              app.kubernetes.io/instance: profiles
      ports:
        - port: 4040
        - port: 9095
        - port: 7946
        - port: 7946
          protocol: UDP

---
# Source: flamestore/templates/disruption.yaml
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: profiles-flamestore-compactor
  namespace: observability
  labels:
    helm.sh/chart: flamestore-0.8.0-dev
    app.kubernetes.io/name: flamestore
    app.kubernetes.io/instance: profiles
    app.kubernetes.io/version: "0.8.0-dev"
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/component: compactor
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: flamestore
      app.kubernetes.io/instance: profiles
      app.kubernetes.io/component: compactor
---
# Source: flamestore/templates/disruption.yaml
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: profiles-flamestore-distributor
  namespace: observability
  labels:
    helm.sh/chart: flamestore-0.8.0-dev
    app.kubernetes.io/name: flamestore
    app.kubernetes.io/instance: profiles
    app.kubernetes.io/version: "0.8.0-dev"
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/component: distributor
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: flamestore
      app.kubernetes.io/instance: profiles
      app.kubernetes.io/component: distributor
---
# Source: flamestore/templates/disruption.yaml
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: profiles-flamestore-ingester
  namespace: observability
  labels:
    helm.sh/chart: flamestore-0.8.0-dev
    app.kubernetes.io/name: flamestore
    app.kubernetes.io/instance: profiles
    app.kubernetes.io/version: "0.8.0-dev"
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/component: ingester
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: flamestore
      app.kubernetes.io/instance: profiles
      app.kubernetes.io/component: ingester
---
# Source: flamestore/templates/disruption.yaml
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: profiles-flamestore-querier
  namespace: observability
  labels:
    helm.sh/chart: flamestore-0.8.0-dev
    app.kubernetes.io/name: flamestore
    app.kubernetes.io/instance: profiles
    app.kubernetes.io/version: "0.8.0-dev"
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/component: querier
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: flamestore
      app.kubernetes.io/instance: profiles
      app.kubernetes.io/component: querier
---
# Source: flamestore/templates/disruption.yaml
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: profiles-flamestore-query-frontend
  namespace: observability
  labels:
    helm.sh/chart: flamestore-0.8.0-dev
    app.kubernetes.io/name: flamestore
    app.kubernetes.io/instance: profiles
    app.kubernetes.io/version: "0.8.0-dev"
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/component: query-frontend
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: flamestore
      app.kubernetes.io/instance: profiles
      app.kubernetes.io/component: query-frontend
---
# Source: flamestore/templates/disruption.yaml
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: profiles-flamestore-store-gateway
  namespace: observability
  labels:
    helm.sh/chart: flamestore-0.8.0-dev
    app.kubernetes.io/name: flamestore
    app.kubernetes.io/instance: profiles
    app.kubernetes.io/version: "0.8.0-dev"
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/component: store-gateway
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: flamestore
      app.kubernetes.io/instance: profiles
      app.kubernetes.io/component: store-gateway

---
# Source: flamestore/templates/serviceaccount.yaml
apiVersion: v1
kind: ServiceAccount
metadata:
  name: profiles-flamestore
  namespace: observability
  labels:
    helm.sh/chart: flamestore-0.8.0-dev
    app.kubernetes.io/name: flamestore
    app.kubernetes.io/instance: profiles
    app.kubernetes.io/version: "0.8.0-dev"
    app.kubernetes.io/managed-by: Helm
  annotations:
    eks.amazonaws.com/role-arn: arn:aws:iam::111122223333:role/profiles
automountServiceAccountToken: false

---
# Source: flamestore/templates/credentials.yaml
# The pods reload this file, so a change needs no restart.
apiVersion: v1
kind: Secret
metadata:
  name: profiles-flamestore-auth-file
  namespace: observability
  labels:
    helm.sh/chart: flamestore-0.8.0-dev
    app.kubernetes.io/name: flamestore
    app.kubernetes.io/instance: profiles
    app.kubernetes.io/version: "0.8.0-dev"
    app.kubernetes.io/managed-by: Helm
data:
  credentials.yaml: Y3JlZGVudGlhbHM6Ci0gYWxsX3RlbmFudHM6IHRydWUKICBuYW1lOiBhZG1pbgogIHJvbGVzOgogIC0gYWRtaW4KICBzZWNyZXRzOgogIC0gZmlsZTogYWRtaW4KLSBhbGxfdGVuYW50czogdHJ1ZQogIG5hbWU6IGdyYWZhbmEKICByb2xlczoKICAtIHJlYWRlcgogIHNlY3JldHM6CiAgLSBmaWxlOiBncmFmYW5hCi0gbmFtZTogbW9uaXRvcgogIHJvbGVzOgogIC0gbW9uaXRvcgogIHNlY3JldHM6CiAgLSBmaWxlOiBtb25pdG9yCi0gYWxsX3RlbmFudHM6IHRydWUKICBuYW1lOiB3cml0ZXIKICByb2xlczoKICAtIHdyaXRlcgogIHNlY3JldHM6CiAgLSBmaWxlOiB3cml0ZXI=
---
# Source: flamestore/templates/credentials.yaml
apiVersion: v1
kind: Secret
metadata:
  name: profiles-flamestore-tokens
  namespace: observability
  labels:
    helm.sh/chart: flamestore-0.8.0-dev
    app.kubernetes.io/name: flamestore
    app.kubernetes.io/instance: profiles
    app.kubernetes.io/version: "0.8.0-dev"
    app.kubernetes.io/managed-by: Helm
  annotations:
    # Clients have these tokens, so they outlive the release, like its volumes.
    helm.sh/resource-policy: keep
    argocd.argoproj.io/sync-options: Prune=false
# Each rendering without the cluster has new tokens. They must not replace those that the clients have: set auth.existingSecret.
immutable: true
data:
  admin: cmFuZG9t
  cluster: cmFuZG9t
  grafana: cmFuZG9t
  monitor: cmFuZG9t
  writer: cmFuZG9t

---
# Source: flamestore/templates/config.yaml
apiVersion: v1
kind: ConfigMap
metadata:
  name: profiles-flamestore-config
  namespace: observability
  labels:
    helm.sh/chart: flamestore-0.8.0-dev
    app.kubernetes.io/name: flamestore
    app.kubernetes.io/instance: profiles
    app.kubernetes.io/version: "0.8.0-dev"
    app.kubernetes.io/managed-by: Helm
data:
  config.yaml: |
    pyroscopedb:
      data_path: /data/local
    shutdown_delay: 5s
    storage:
      backend: s3
      filesystem:
        dir: /data/bucket
      s3:
        bucket_name: acme-profiles
        region: eu-central-1
---
# Source: flamestore/templates/config.yaml
apiVersion: v1
kind: ConfigMap
metadata:
  name: profiles-flamestore-overrides
  namespace: observability
  labels:
    helm.sh/chart: flamestore-0.8.0-dev
    app.kubernetes.io/name: flamestore
    app.kubernetes.io/instance: profiles
    app.kubernetes.io/version: "0.8.0-dev"
    app.kubernetes.io/managed-by: Helm
data:
  overrides.yaml: |
    overrides: {}

---
# Source: flamestore/templates/services.yaml
apiVersion: v1
kind: Service
metadata:
  name: profiles-flamestore-compactor
  namespace: observability
  labels:
    helm.sh/chart: flamestore-0.8.0-dev
    app.kubernetes.io/name: flamestore
    app.kubernetes.io/instance: profiles
    app.kubernetes.io/version: "0.8.0-dev"
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/component: compactor
spec:
  type: ClusterIP
  selector:
    app.kubernetes.io/name: flamestore
    app.kubernetes.io/instance: profiles
    app.kubernetes.io/component: compactor
  ports:
    - name: http2
      port: 4040
      targetPort: http2
---
# Source: flamestore/templates/services.yaml
apiVersion: v1
kind: Service
metadata:
  name: profiles-flamestore-compactor-headless
  namespace: observability
  labels:
    helm.sh/chart: flamestore-0.8.0-dev
    app.kubernetes.io/name: flamestore
    app.kubernetes.io/instance: profiles
    app.kubernetes.io/version: "0.8.0-dev"
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/component: compactor
    # Prometheus finds each pod by the other Service.
    prometheus.io/service-monitor: "false"
spec:
  type: ClusterIP
  clusterIP: None
  selector:
    app.kubernetes.io/name: flamestore
    app.kubernetes.io/instance: profiles
    app.kubernetes.io/component: compactor
  ports:
    - name: http2
      port: 4040
      targetPort: http2
    - name: grpc
      port: 9095
      targetPort: grpc
      appProtocol: "tcp"
---
# Source: flamestore/templates/services.yaml
apiVersion: v1
kind: Service
metadata:
  name: profiles-flamestore-distributor
  namespace: observability
  labels:
    helm.sh/chart: flamestore-0.8.0-dev
    app.kubernetes.io/name: flamestore
    app.kubernetes.io/instance: profiles
    app.kubernetes.io/version: "0.8.0-dev"
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/component: distributor
spec:
  type: ClusterIP
  selector:
    app.kubernetes.io/name: flamestore
    app.kubernetes.io/instance: profiles
    app.kubernetes.io/component: distributor
  ports:
    - name: http2
      port: 4040
      targetPort: http2
---
# Source: flamestore/templates/services.yaml
apiVersion: v1
kind: Service
metadata:
  name: profiles-flamestore-distributor-headless
  namespace: observability
  labels:
    helm.sh/chart: flamestore-0.8.0-dev
    app.kubernetes.io/name: flamestore
    app.kubernetes.io/instance: profiles
    app.kubernetes.io/version: "0.8.0-dev"
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/component: distributor
    # Prometheus finds each pod by the other Service.
    prometheus.io/service-monitor: "false"
spec:
  type: ClusterIP
  clusterIP: None
  selector:
    app.kubernetes.io/name: flamestore
    app.kubernetes.io/instance: profiles
    app.kubernetes.io/component: distributor
  ports:
    - name: http2
      port: 4040
      targetPort: http2
    - name: grpc
      port: 9095
      targetPort: grpc
      appProtocol: "tcp"
---
# Source: flamestore/templates/services.yaml
apiVersion: v1
kind: Service
metadata:
  name: profiles-flamestore-ingester
  namespace: observability
  labels:
    helm.sh/chart: flamestore-0.8.0-dev
    app.kubernetes.io/name: flamestore
    app.kubernetes.io/instance: profiles
    app.kubernetes.io/version: "0.8.0-dev"
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/component: ingester
spec:
  type: ClusterIP
  selector:
    app.kubernetes.io/name: flamestore
    app.kubernetes.io/instance: profiles
    app.kubernetes.io/component: ingester
  ports:
    - name: http2
      port: 4040
      targetPort: http2
---
# Source: flamestore/templates/services.yaml
apiVersion: v1
kind: Service
metadata:
  name: profiles-flamestore-ingester-headless
  namespace: observability
  labels:
    helm.sh/chart: flamestore-0.8.0-dev
    app.kubernetes.io/name: flamestore
    app.kubernetes.io/instance: profiles
    app.kubernetes.io/version: "0.8.0-dev"
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/component: ingester
    # Prometheus finds each pod by the other Service.
    prometheus.io/service-monitor: "false"
spec:
  type: ClusterIP
  clusterIP: None
  selector:
    app.kubernetes.io/name: flamestore
    app.kubernetes.io/instance: profiles
    app.kubernetes.io/component: ingester
  ports:
    - name: http2
      port: 4040
      targetPort: http2
    - name: grpc
      port: 9095
      targetPort: grpc
      appProtocol: "tcp"
---
# Source: flamestore/templates/services.yaml
apiVersion: v1
kind: Service
metadata:
  name: profiles-flamestore-querier
  namespace: observability
  labels:
    helm.sh/chart: flamestore-0.8.0-dev
    app.kubernetes.io/name: flamestore
    app.kubernetes.io/instance: profiles
    app.kubernetes.io/version: "0.8.0-dev"
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/component: querier
spec:
  type: ClusterIP
  selector:
    app.kubernetes.io/name: flamestore
    app.kubernetes.io/instance: profiles
    app.kubernetes.io/component: querier
  ports:
    - name: http2
      port: 4040
      targetPort: http2
---
# Source: flamestore/templates/services.yaml
apiVersion: v1
kind: Service
metadata:
  name: profiles-flamestore-querier-headless
  namespace: observability
  labels:
    helm.sh/chart: flamestore-0.8.0-dev
    app.kubernetes.io/name: flamestore
    app.kubernetes.io/instance: profiles
    app.kubernetes.io/version: "0.8.0-dev"
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/component: querier
    # Prometheus finds each pod by the other Service.
    prometheus.io/service-monitor: "false"
spec:
  type: ClusterIP
  clusterIP: None
  selector:
    app.kubernetes.io/name: flamestore
    app.kubernetes.io/instance: profiles
    app.kubernetes.io/component: querier
  ports:
    - name: http2
      port: 4040
      targetPort: http2
    - name: grpc
      port: 9095
      targetPort: grpc
      appProtocol: "tcp"
---
# Source: flamestore/templates/services.yaml
apiVersion: v1
kind: Service
metadata:
  name: profiles-flamestore-query-frontend
  namespace: observability
  labels:
    helm.sh/chart: flamestore-0.8.0-dev
    app.kubernetes.io/name: flamestore
    app.kubernetes.io/instance: profiles
    app.kubernetes.io/version: "0.8.0-dev"
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/component: query-frontend
spec:
  type: ClusterIP
  selector:
    app.kubernetes.io/name: flamestore
    app.kubernetes.io/instance: profiles
    app.kubernetes.io/component: query-frontend
  ports:
    - name: http2
      port: 4040
      targetPort: http2
---
# Source: flamestore/templates/services.yaml
apiVersion: v1
kind: Service
metadata:
  name: profiles-flamestore-query-frontend-headless
  namespace: observability
  labels:
    helm.sh/chart: flamestore-0.8.0-dev
    app.kubernetes.io/name: flamestore
    app.kubernetes.io/instance: profiles
    app.kubernetes.io/version: "0.8.0-dev"
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/component: query-frontend
    # Prometheus finds each pod by the other Service.
    prometheus.io/service-monitor: "false"
spec:
  type: ClusterIP
  clusterIP: None
  selector:
    app.kubernetes.io/name: flamestore
    app.kubernetes.io/instance: profiles
    app.kubernetes.io/component: query-frontend
  ports:
    - name: http2
      port: 4040
      targetPort: http2
    - name: grpc
      port: 9095
      targetPort: grpc
      appProtocol: "tcp"
---
# Source: flamestore/templates/services.yaml
apiVersion: v1
kind: Service
metadata:
  name: profiles-flamestore-store-gateway
  namespace: observability
  labels:
    helm.sh/chart: flamestore-0.8.0-dev
    app.kubernetes.io/name: flamestore
    app.kubernetes.io/instance: profiles
    app.kubernetes.io/version: "0.8.0-dev"
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/component: store-gateway
spec:
  type: ClusterIP
  selector:
    app.kubernetes.io/name: flamestore
    app.kubernetes.io/instance: profiles
    app.kubernetes.io/component: store-gateway
  ports:
    - name: http2
      port: 4040
      targetPort: http2
---
# Source: flamestore/templates/services.yaml
apiVersion: v1
kind: Service
metadata:
  name: profiles-flamestore-store-gateway-headless
  namespace: observability
  labels:
    helm.sh/chart: flamestore-0.8.0-dev
    app.kubernetes.io/name: flamestore
    app.kubernetes.io/instance: profiles
    app.kubernetes.io/version: "0.8.0-dev"
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/component: store-gateway
    # Prometheus finds each pod by the other Service.
    prometheus.io/service-monitor: "false"
spec:
  type: ClusterIP
  clusterIP: None
  selector:
    app.kubernetes.io/name: flamestore
    app.kubernetes.io/instance: profiles
    app.kubernetes.io/component: store-gateway
  ports:
    - name: http2
      port: 4040
      targetPort: http2
    - name: grpc
      port: 9095
      targetPort: grpc
      appProtocol: "tcp"
---
# Source: flamestore/templates/services.yaml
apiVersion: v1
kind: Service
metadata:
  name: profiles-flamestore-memberlist
  namespace: observability
  labels:
    helm.sh/chart: flamestore-0.8.0-dev
    app.kubernetes.io/name: flamestore
    app.kubernetes.io/instance: profiles
    app.kubernetes.io/version: "0.8.0-dev"
    app.kubernetes.io/managed-by: Helm
    prometheus.io/service-monitor: "false"
spec:
  type: ClusterIP
  clusterIP: None
  # Members find each other before any of them is ready.
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: flamestore
    app.kubernetes.io/instance: profiles
  ports:
    - name: memberlist
      port: 7946
      targetPort: memberlist
      appProtocol: "tcp"

---
# Source: flamestore/templates/workloads.yaml
apiVersion: apps/v1
kind: Deployment
metadata:
  name: profiles-flamestore-distributor
  namespace: observability
  labels:
    helm.sh/chart: flamestore-0.8.0-dev
    app.kubernetes.io/name: flamestore
    app.kubernetes.io/instance: profiles
    app.kubernetes.io/version: "0.8.0-dev"
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/component: distributor
  annotations:
    flamestore/replicas: omitted
spec:
  selector:
    matchLabels:
      app.kubernetes.io/name: flamestore
      app.kubernetes.io/instance: profiles
      app.kubernetes.io/component: distributor
  strategy:
    type: RollingUpdate
    rollingUpdate:
      maxSurge: 1
      maxUnavailable: 0
  template:
    metadata:
      annotations:
        checksum/config: 4f0184ca3cbccbad8e608cf9ef42019fbe7bd69fae2de8ea4d713ee56ff4a181
        flamestore/auth.cluster: require
      labels:
        app.kubernetes.io/name: flamestore
        app.kubernetes.io/instance: profiles
        app.kubernetes.io/component: distributor
    spec:
      serviceAccountName: profiles-flamestore
      automountServiceAccountToken: false
      securityContext:
        fsGroup: 10001
        fsGroupChangePolicy: OnRootMismatch
        runAsGroup: 10001
        runAsNonRoot: true
        runAsUser: 10001
        seccompProfile:
          type: RuntimeDefault
      terminationGracePeriodSeconds: 90
      dnsPolicy: ClusterFirst
      containers:
        - name: distributor
          image: flamestore:0.8.0-dev
          imagePullPolicy: IfNotPresent
          securityContext:
            allowPrivilegeEscalation: false
            capabilities:
              drop:
              - ALL
            readOnlyRootFilesystem: true
          args:
            - -target=distributor
            - -config.file=/etc/flamestore/config.yaml
            - -runtime-config.file=/etc/pyroscope/overrides/overrides.yaml
            - -server.http-listen-port=4040
            - -server.grpc-listen-port=9095
            - -server.graceful-shutdown-timeout=75s
            - -memberlist.bind-port=7946
            - -memberlist.cluster-label=observability-profiles-flamestore
            - -memberlist.join=dns+profiles-flamestore-memberlist.observability.svc.cluster.local.:7946
            - -ingester.availability-zone=$(AVAILABILITY_ZONE)
            - -auth.file=/etc/flamestore-auth/credentials.yaml
            - -cluster.secret-file=/etc/flamestore-auth/cluster
            - -cluster.secret-mode=require
          env:
            - name: FLAMESTORE_URL
              value: http://127.0.0.1:4040
            # Kubernetes copies this label from the node since 1.35; before, the value is empty.
            - name: AVAILABILITY_ZONE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.labels['topology.kubernetes.io/zone']
          ports:
            - name: http2
              containerPort: 4040
            - name: grpc
              containerPort: 9095
            - name: memberlist
              containerPort: 7946
          startupProbe:
            httpGet:
              path: /ready
              port: http2
            failureThreshold: 900
            periodSeconds: 1
          readinessProbe:
            httpGet:
              path: /ready
              port: http2
            failureThreshold: 3
            periodSeconds: 5
          # A process that is not ready, for example while the bucket refuses writes, is not helped by a restart.
          livenessProbe:
            tcpSocket:
              port: http2
            failureThreshold: 6
            periodSeconds: 10
          resources:
            limits:
              memory: 1Gi
            requests:
              cpu: 500m
              memory: 256Mi
          volumeMounts:
            - name: config
              mountPath: /etc/flamestore
              readOnly: true
            - name: overrides
              mountPath: /etc/pyroscope/overrides
              readOnly: true
            - name: data
              mountPath: /data
            - name: flamestore-auth
              mountPath: /etc/flamestore-auth
              readOnly: true
      volumes:
        - name: config
          configMap:
            name: profiles-flamestore-config
        - name: overrides
          configMap:
            name: profiles-flamestore-overrides
        - name: data
          emptyDir: {}
        - name: flamestore-auth
          projected:
            sources:
              - secret:
                  name: profiles-flamestore-tokens
              - secret:
                  name: profiles-flamestore-auth-file
      topologySpreadConstraints:
        - labelSelector:
            matchLabels:
              app.kubernetes.io/component: distributor
              app.kubernetes.io/instance: profiles
              app.kubernetes.io/name: flamestore
          maxSkew: 1
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: ScheduleAnyway
        - labelSelector:
            matchLabels:
              app.kubernetes.io/component: distributor
              app.kubernetes.io/instance: profiles
              app.kubernetes.io/name: flamestore
          maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
---
# Source: flamestore/templates/workloads.yaml
apiVersion: apps/v1
kind: Deployment
metadata:
  name: profiles-flamestore-querier
  namespace: observability
  labels:
    helm.sh/chart: flamestore-0.8.0-dev
    app.kubernetes.io/name: flamestore
    app.kubernetes.io/instance: profiles
    app.kubernetes.io/version: "0.8.0-dev"
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/component: querier
  annotations:
    flamestore/replicas: omitted
spec:
  selector:
    matchLabels:
      app.kubernetes.io/name: flamestore
      app.kubernetes.io/instance: profiles
      app.kubernetes.io/component: querier
  strategy:
    type: RollingUpdate
    rollingUpdate:
      maxSurge: 1
      maxUnavailable: 0
  template:
    metadata:
      annotations:
        checksum/config: 4f0184ca3cbccbad8e608cf9ef42019fbe7bd69fae2de8ea4d713ee56ff4a181
        flamestore/auth.cluster: require
      labels:
        app.kubernetes.io/name: flamestore
        app.kubernetes.io/instance: profiles
        app.kubernetes.io/component: querier
    spec:
      serviceAccountName: profiles-flamestore
      automountServiceAccountToken: false
      securityContext:
        fsGroup: 10001
        fsGroupChangePolicy: OnRootMismatch
        runAsGroup: 10001
        runAsNonRoot: true
        runAsUser: 10001
        seccompProfile:
          type: RuntimeDefault
      terminationGracePeriodSeconds: 90
      dnsPolicy: ClusterFirst
      containers:
        - name: querier
          image: flamestore:0.8.0-dev
          imagePullPolicy: IfNotPresent
          securityContext:
            allowPrivilegeEscalation: false
            capabilities:
              drop:
              - ALL
            readOnlyRootFilesystem: true
          args:
            - -target=querier
            - -config.file=/etc/flamestore/config.yaml
            - -runtime-config.file=/etc/pyroscope/overrides/overrides.yaml
            - -server.http-listen-port=4040
            - -server.grpc-listen-port=9095
            - -server.graceful-shutdown-timeout=75s
            - -memberlist.bind-port=7946
            - -memberlist.cluster-label=observability-profiles-flamestore
            - -memberlist.join=dns+profiles-flamestore-memberlist.observability.svc.cluster.local.:7946
            - -ingester.availability-zone=$(AVAILABILITY_ZONE)
            - -auth.file=/etc/flamestore-auth/credentials.yaml
            - -cluster.secret-file=/etc/flamestore-auth/cluster
            - -cluster.secret-mode=require
          env:
            - name: FLAMESTORE_URL
              value: http://127.0.0.1:4040
            # Kubernetes copies this label from the node since 1.35; before, the value is empty.
            - name: AVAILABILITY_ZONE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.labels['topology.kubernetes.io/zone']
          ports:
            - name: http2
              containerPort: 4040
            - name: grpc
              containerPort: 9095
            - name: memberlist
              containerPort: 7946
          startupProbe:
            httpGet:
              path: /ready
              port: http2
            failureThreshold: 900
            periodSeconds: 1
          readinessProbe:
            httpGet:
              path: /ready
              port: http2
            failureThreshold: 3
            periodSeconds: 5
          # A process that is not ready, for example while the bucket refuses writes, is not helped by a restart.
          livenessProbe:
            tcpSocket:
              port: http2
            failureThreshold: 6
            periodSeconds: 10
          resources:
            limits:
              memory: 1Gi
            requests:
              cpu: 500m
              memory: 256Mi
          volumeMounts:
            - name: config
              mountPath: /etc/flamestore
              readOnly: true
            - name: overrides
              mountPath: /etc/pyroscope/overrides
              readOnly: true
            - name: data
              mountPath: /data
            - name: flamestore-auth
              mountPath: /etc/flamestore-auth
              readOnly: true
      volumes:
        - name: config
          configMap:
            name: profiles-flamestore-config
        - name: overrides
          configMap:
            name: profiles-flamestore-overrides
        - name: data
          emptyDir: {}
        - name: flamestore-auth
          projected:
            sources:
              - secret:
                  name: profiles-flamestore-tokens
              - secret:
                  name: profiles-flamestore-auth-file
      topologySpreadConstraints:
        - labelSelector:
            matchLabels:
              app.kubernetes.io/component: querier
              app.kubernetes.io/instance: profiles
              app.kubernetes.io/name: flamestore
          maxSkew: 1
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: ScheduleAnyway
        - labelSelector:
            matchLabels:
              app.kubernetes.io/component: querier
              app.kubernetes.io/instance: profiles
              app.kubernetes.io/name: flamestore
          maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
---
# Source: flamestore/templates/workloads.yaml
apiVersion: apps/v1
kind: Deployment
metadata:
  name: profiles-flamestore-query-frontend
  namespace: observability
  labels:
    helm.sh/chart: flamestore-0.8.0-dev
    app.kubernetes.io/name: flamestore
    app.kubernetes.io/instance: profiles
    app.kubernetes.io/version: "0.8.0-dev"
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/component: query-frontend
  annotations:
    flamestore/replicas: omitted
spec:
  selector:
    matchLabels:
      app.kubernetes.io/name: flamestore
      app.kubernetes.io/instance: profiles
      app.kubernetes.io/component: query-frontend
  strategy:
    type: RollingUpdate
    rollingUpdate:
      maxSurge: 1
      maxUnavailable: 0
  template:
    metadata:
      annotations:
        checksum/config: 4f0184ca3cbccbad8e608cf9ef42019fbe7bd69fae2de8ea4d713ee56ff4a181
        flamestore/auth.cluster: require
      labels:
        app.kubernetes.io/name: flamestore
        app.kubernetes.io/instance: profiles
        app.kubernetes.io/component: query-frontend
    spec:
      serviceAccountName: profiles-flamestore
      automountServiceAccountToken: false
      securityContext:
        fsGroup: 10001
        fsGroupChangePolicy: OnRootMismatch
        runAsGroup: 10001
        runAsNonRoot: true
        runAsUser: 10001
        seccompProfile:
          type: RuntimeDefault
      terminationGracePeriodSeconds: 90
      dnsPolicy: ClusterFirst
      containers:
        - name: query-frontend
          image: flamestore:0.8.0-dev
          imagePullPolicy: IfNotPresent
          securityContext:
            allowPrivilegeEscalation: false
            capabilities:
              drop:
              - ALL
            readOnlyRootFilesystem: true
          args:
            - -target=query-frontend
            - -config.file=/etc/flamestore/config.yaml
            - -runtime-config.file=/etc/pyroscope/overrides/overrides.yaml
            - -server.http-listen-port=4040
            - -server.grpc-listen-port=9095
            - -server.graceful-shutdown-timeout=75s
            - -memberlist.bind-port=7946
            - -memberlist.cluster-label=observability-profiles-flamestore
            - -memberlist.join=dns+profiles-flamestore-memberlist.observability.svc.cluster.local.:7946
            - -ingester.availability-zone=$(AVAILABILITY_ZONE)
            - -auth.file=/etc/flamestore-auth/credentials.yaml
            - -cluster.secret-file=/etc/flamestore-auth/cluster
            - -cluster.secret-mode=require
          env:
            - name: FLAMESTORE_URL
              value: http://127.0.0.1:4040
            # Kubernetes copies this label from the node since 1.35; before, the value is empty.
            - name: AVAILABILITY_ZONE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.labels['topology.kubernetes.io/zone']
          ports:
            - name: http2
              containerPort: 4040
            - name: grpc
              containerPort: 9095
            - name: memberlist
              containerPort: 7946
          startupProbe:
            httpGet:
              path: /ready
              port: http2
            failureThreshold: 900
            periodSeconds: 1
          readinessProbe:
            httpGet:
              path: /ready
              port: http2
            failureThreshold: 3
            periodSeconds: 5
          # A process that is not ready, for example while the bucket refuses writes, is not helped by a restart.
          livenessProbe:
            tcpSocket:
              port: http2
            failureThreshold: 6
            periodSeconds: 10
          resources:
            limits:
              memory: 1Gi
            requests:
              cpu: 500m
              memory: 256Mi
          volumeMounts:
            - name: config
              mountPath: /etc/flamestore
              readOnly: true
            - name: overrides
              mountPath: /etc/pyroscope/overrides
              readOnly: true
            - name: data
              mountPath: /data
            - name: flamestore-auth
              mountPath: /etc/flamestore-auth
              readOnly: true
      volumes:
        - name: config
          configMap:
            name: profiles-flamestore-config
        - name: overrides
          configMap:
            name: profiles-flamestore-overrides
        - name: data
          emptyDir: {}
        - name: flamestore-auth
          projected:
            sources:
              - secret:
                  name: profiles-flamestore-tokens
              - secret:
                  name: profiles-flamestore-auth-file
      topologySpreadConstraints:
        - labelSelector:
            matchLabels:
              app.kubernetes.io/component: query-frontend
              app.kubernetes.io/instance: profiles
              app.kubernetes.io/name: flamestore
          maxSkew: 1
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: ScheduleAnyway
        - labelSelector:
            matchLabels:
              app.kubernetes.io/component: query-frontend
              app.kubernetes.io/instance: profiles
              app.kubernetes.io/name: flamestore
          maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
---
# Source: flamestore/templates/autoscaling.yaml
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata:
  name: profiles-flamestore-distributor
  namespace: observability
  labels:
    helm.sh/chart: flamestore-0.8.0-dev
    app.kubernetes.io/name: flamestore
    app.kubernetes.io/instance: profiles
    app.kubernetes.io/version: "0.8.0-dev"
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/component: distributor
spec:
  scaleTargetRef:
    apiVersion: apps/v1
    kind: Deployment
    name: profiles-flamestore-distributor
  minReplicas: 3
  maxReplicas: 12
  metrics:
    - type: Resource
      resource:
        name: cpu
        target:
          type: Utilization
          averageUtilization: 70
---
# Source: flamestore/templates/autoscaling.yaml
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata:
  name: profiles-flamestore-querier
  namespace: observability
  labels:
    helm.sh/chart: flamestore-0.8.0-dev
    app.kubernetes.io/name: flamestore
    app.kubernetes.io/instance: profiles
    app.kubernetes.io/version: "0.8.0-dev"
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/component: querier
spec:
  scaleTargetRef:
    apiVersion: apps/v1
    kind: Deployment
    name: profiles-flamestore-querier
  minReplicas: 3
  maxReplicas: 20
  metrics:
    - type: Resource
      resource:
        name: cpu
        target:
          type: Utilization
          averageUtilization: 70
---
# Source: flamestore/templates/autoscaling.yaml
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata:
  name: profiles-flamestore-query-frontend
  namespace: observability
  labels:
    helm.sh/chart: flamestore-0.8.0-dev
    app.kubernetes.io/name: flamestore
    app.kubernetes.io/instance: profiles
    app.kubernetes.io/version: "0.8.0-dev"
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/component: query-frontend
spec:
  scaleTargetRef:
    apiVersion: apps/v1
    kind: Deployment
    name: profiles-flamestore-query-frontend
  minReplicas: 2
  maxReplicas: 6
  metrics:
    - type: Resource
      resource:
        name: cpu
        target:
          type: Utilization
          averageUtilization: 70
---
# Source: flamestore/templates/autoscaling.yaml
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata:
  name: profiles-flamestore-store-gateway
  namespace: observability
  labels:
    helm.sh/chart: flamestore-0.8.0-dev
    app.kubernetes.io/name: flamestore
    app.kubernetes.io/instance: profiles
    app.kubernetes.io/version: "0.8.0-dev"
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/component: store-gateway
spec:
  scaleTargetRef:
    apiVersion: apps/v1
    kind: StatefulSet
    name: profiles-flamestore-store-gateway
  minReplicas: 3
  maxReplicas: 9
  metrics:
    - type: Resource
      resource:
        name: cpu
        target:
          type: Utilization
          averageUtilization: 70
  behavior:
    scaleDown:
      policies:
      - periodSeconds: 600
        type: Pods
        value: 1
      stabilizationWindowSeconds: 1800

---
# Source: flamestore/templates/workloads.yaml
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: profiles-flamestore-compactor
  namespace: observability
  labels:
    helm.sh/chart: flamestore-0.8.0-dev
    app.kubernetes.io/name: flamestore
    app.kubernetes.io/instance: profiles
    app.kubernetes.io/version: "0.8.0-dev"
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/component: compactor
spec:
  replicas: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: flamestore
      app.kubernetes.io/instance: profiles
      app.kubernetes.io/component: compactor
  serviceName: profiles-flamestore-compactor-headless
  podManagementPolicy: Parallel
  updateStrategy:
    type: RollingUpdate
  template:
    metadata:
      annotations:
        checksum/config: 4f0184ca3cbccbad8e608cf9ef42019fbe7bd69fae2de8ea4d713ee56ff4a181
        flamestore/auth.cluster: require
      labels:
        app.kubernetes.io/name: flamestore
        app.kubernetes.io/instance: profiles
        app.kubernetes.io/component: compactor
    spec:
      serviceAccountName: profiles-flamestore
      automountServiceAccountToken: false
      securityContext:
        fsGroup: 10001
        fsGroupChangePolicy: OnRootMismatch
        runAsGroup: 10001
        runAsNonRoot: true
        runAsUser: 10001
        seccompProfile:
          type: RuntimeDefault
      terminationGracePeriodSeconds: 120
      dnsPolicy: ClusterFirst
      containers:
        - name: compactor
          image: flamestore:0.8.0-dev
          imagePullPolicy: IfNotPresent
          securityContext:
            allowPrivilegeEscalation: false
            capabilities:
              drop:
              - ALL
            readOnlyRootFilesystem: true
          args:
            - -target=compactor
            - -config.file=/etc/flamestore/config.yaml
            - -runtime-config.file=/etc/pyroscope/overrides/overrides.yaml
            - -server.http-listen-port=4040
            - -server.grpc-listen-port=9095
            - -server.graceful-shutdown-timeout=105s
            - -memberlist.bind-port=7946
            - -memberlist.cluster-label=observability-profiles-flamestore
            - -memberlist.join=dns+profiles-flamestore-memberlist.observability.svc.cluster.local.:7946
            - -ingester.availability-zone=$(AVAILABILITY_ZONE)
            - -auth.file=/etc/flamestore-auth/credentials.yaml
            - -cluster.secret-file=/etc/flamestore-auth/cluster
            - -cluster.secret-mode=require
          env:
            - name: FLAMESTORE_URL
              value: http://127.0.0.1:4040
            # Kubernetes copies this label from the node since 1.35; before, the value is empty.
            - name: AVAILABILITY_ZONE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.labels['topology.kubernetes.io/zone']
          ports:
            - name: http2
              containerPort: 4040
            - name: grpc
              containerPort: 9095
            - name: memberlist
              containerPort: 7946
          startupProbe:
            httpGet:
              path: /ready
              port: http2
            failureThreshold: 900
            periodSeconds: 1
          readinessProbe:
            httpGet:
              path: /ready
              port: http2
            failureThreshold: 3
            periodSeconds: 5
          # A process that is not ready, for example while the bucket refuses writes, is not helped by a restart.
          livenessProbe:
            tcpSocket:
              port: http2
            failureThreshold: 6
            periodSeconds: 10
          resources:
            limits:
              memory: 1Gi
            requests:
              cpu: 100m
              memory: 256Mi
          volumeMounts:
            - name: config
              mountPath: /etc/flamestore
              readOnly: true
            - name: overrides
              mountPath: /etc/pyroscope/overrides
              readOnly: true
            - name: data
              mountPath: /data
            - name: flamestore-auth
              mountPath: /etc/flamestore-auth
              readOnly: true
      volumes:
        - name: config
          configMap:
            name: profiles-flamestore-config
        - name: overrides
          configMap:
            name: profiles-flamestore-overrides
        - name: flamestore-auth
          projected:
            sources:
              - secret:
                  name: profiles-flamestore-tokens
              - secret:
                  name: profiles-flamestore-auth-file
      topologySpreadConstraints:
        - labelSelector:
            matchLabels:
              app.kubernetes.io/component: compactor
              app.kubernetes.io/instance: profiles
              app.kubernetes.io/name: flamestore
          maxSkew: 1
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: ScheduleAnyway
        - labelSelector:
            matchLabels:
              app.kubernetes.io/component: compactor
              app.kubernetes.io/instance: profiles
              app.kubernetes.io/name: flamestore
          maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: data
      spec:
        accessModes:
          - ReadWriteOnce
        resources:
          requests:
            storage: 10Gi
---
# Source: flamestore/templates/workloads.yaml
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: profiles-flamestore-ingester
  namespace: observability
  labels:
    helm.sh/chart: flamestore-0.8.0-dev
    app.kubernetes.io/name: flamestore
    app.kubernetes.io/instance: profiles
    app.kubernetes.io/version: "0.8.0-dev"
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/component: ingester
spec:
  replicas: 6
  selector:
    matchLabels:
      app.kubernetes.io/name: flamestore
      app.kubernetes.io/instance: profiles
      app.kubernetes.io/component: ingester
  serviceName: profiles-flamestore-ingester-headless
  podManagementPolicy: Parallel
  updateStrategy:
    type: RollingUpdate
  template:
    metadata:
      annotations:
        checksum/config: 4f0184ca3cbccbad8e608cf9ef42019fbe7bd69fae2de8ea4d713ee56ff4a181
        flamestore/auth.cluster: require
      labels:
        app.kubernetes.io/name: flamestore
        app.kubernetes.io/instance: profiles
        app.kubernetes.io/component: ingester
    spec:
      serviceAccountName: profiles-flamestore
      automountServiceAccountToken: false
      securityContext:
        fsGroup: 10001
        fsGroupChangePolicy: OnRootMismatch
        runAsGroup: 10001
        runAsNonRoot: true
        runAsUser: 10001
        seccompProfile:
          type: RuntimeDefault
      terminationGracePeriodSeconds: 600
      dnsPolicy: ClusterFirst
      containers:
        - name: ingester
          image: flamestore:0.8.0-dev
          imagePullPolicy: IfNotPresent
          securityContext:
            allowPrivilegeEscalation: false
            capabilities:
              drop:
              - ALL
            readOnlyRootFilesystem: true
          args:
            - -target=ingester
            - -config.file=/etc/flamestore/config.yaml
            - -runtime-config.file=/etc/pyroscope/overrides/overrides.yaml
            - -server.http-listen-port=4040
            - -server.grpc-listen-port=9095
            - -server.graceful-shutdown-timeout=585s
            - -memberlist.bind-port=7946
            - -memberlist.cluster-label=observability-profiles-flamestore
            - -memberlist.join=dns+profiles-flamestore-memberlist.observability.svc.cluster.local.:7946
            - -ingester.availability-zone=$(AVAILABILITY_ZONE)
            - -auth.file=/etc/flamestore-auth/credentials.yaml
            - -cluster.secret-file=/etc/flamestore-auth/cluster
            - -cluster.secret-mode=require
          env:
            - name: FLAMESTORE_URL
              value: http://127.0.0.1:4040
            # Kubernetes copies this label from the node since 1.35; before, the value is empty.
            - name: AVAILABILITY_ZONE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.labels['topology.kubernetes.io/zone']
          ports:
            - name: http2
              containerPort: 4040
            - name: grpc
              containerPort: 9095
            - name: memberlist
              containerPort: 7946
          startupProbe:
            httpGet:
              path: /ready
              port: http2
            failureThreshold: 900
            periodSeconds: 1
          readinessProbe:
            httpGet:
              path: /ready
              port: http2
            failureThreshold: 3
            periodSeconds: 5
          # A process that is not ready, for example while the bucket refuses writes, is not helped by a restart.
          livenessProbe:
            tcpSocket:
              port: http2
            failureThreshold: 6
            periodSeconds: 10
          resources:
            limits:
              memory: 4Gi
            requests:
              cpu: "1"
              memory: 4Gi
          volumeMounts:
            - name: config
              mountPath: /etc/flamestore
              readOnly: true
            - name: overrides
              mountPath: /etc/pyroscope/overrides
              readOnly: true
            - name: data
              mountPath: /data
            - name: flamestore-auth
              mountPath: /etc/flamestore-auth
              readOnly: true
      volumes:
        - name: config
          configMap:
            name: profiles-flamestore-config
        - name: overrides
          configMap:
            name: profiles-flamestore-overrides
        - name: flamestore-auth
          projected:
            sources:
              - secret:
                  name: profiles-flamestore-tokens
              - secret:
                  name: profiles-flamestore-auth-file
      topologySpreadConstraints:
        - labelSelector:
            matchLabels:
              app.kubernetes.io/component: ingester
              app.kubernetes.io/instance: profiles
              app.kubernetes.io/name: flamestore
          maxSkew: 1
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: DoNotSchedule
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: data
      spec:
        accessModes:
          - ReadWriteOnce
        resources:
          requests:
            storage: 10Gi
---
# Source: flamestore/templates/workloads.yaml
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: profiles-flamestore-store-gateway
  namespace: observability
  labels:
    helm.sh/chart: flamestore-0.8.0-dev
    app.kubernetes.io/name: flamestore
    app.kubernetes.io/instance: profiles
    app.kubernetes.io/version: "0.8.0-dev"
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/component: store-gateway
  annotations:
    flamestore/replicas: omitted
spec:
  selector:
    matchLabels:
      app.kubernetes.io/name: flamestore
      app.kubernetes.io/instance: profiles
      app.kubernetes.io/component: store-gateway
  serviceName: profiles-flamestore-store-gateway-headless
  podManagementPolicy: Parallel
  updateStrategy:
    type: RollingUpdate
  template:
    metadata:
      annotations:
        checksum/config: 4f0184ca3cbccbad8e608cf9ef42019fbe7bd69fae2de8ea4d713ee56ff4a181
        flamestore/auth.cluster: require
      labels:
        app.kubernetes.io/name: flamestore
        app.kubernetes.io/instance: profiles
        app.kubernetes.io/component: store-gateway
    spec:
      serviceAccountName: profiles-flamestore
      automountServiceAccountToken: false
      securityContext:
        fsGroup: 10001
        fsGroupChangePolicy: OnRootMismatch
        runAsGroup: 10001
        runAsNonRoot: true
        runAsUser: 10001
        seccompProfile:
          type: RuntimeDefault
      terminationGracePeriodSeconds: 90
      dnsPolicy: ClusterFirst
      containers:
        - name: store-gateway
          image: flamestore:0.8.0-dev
          imagePullPolicy: IfNotPresent
          securityContext:
            allowPrivilegeEscalation: false
            capabilities:
              drop:
              - ALL
            readOnlyRootFilesystem: true
          args:
            - -target=store-gateway
            - -config.file=/etc/flamestore/config.yaml
            - -runtime-config.file=/etc/pyroscope/overrides/overrides.yaml
            - -server.http-listen-port=4040
            - -server.grpc-listen-port=9095
            - -server.graceful-shutdown-timeout=75s
            - -memberlist.bind-port=7946
            - -memberlist.cluster-label=observability-profiles-flamestore
            - -memberlist.join=dns+profiles-flamestore-memberlist.observability.svc.cluster.local.:7946
            - -ingester.availability-zone=$(AVAILABILITY_ZONE)
            - -auth.file=/etc/flamestore-auth/credentials.yaml
            - -cluster.secret-file=/etc/flamestore-auth/cluster
            - -cluster.secret-mode=require
          env:
            - name: FLAMESTORE_URL
              value: http://127.0.0.1:4040
            # Kubernetes copies this label from the node since 1.35; before, the value is empty.
            - name: AVAILABILITY_ZONE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.labels['topology.kubernetes.io/zone']
          ports:
            - name: http2
              containerPort: 4040
            - name: grpc
              containerPort: 9095
            - name: memberlist
              containerPort: 7946
          startupProbe:
            httpGet:
              path: /ready
              port: http2
            failureThreshold: 900
            periodSeconds: 1
          readinessProbe:
            httpGet:
              path: /ready
              port: http2
            failureThreshold: 3
            periodSeconds: 5
          # A process that is not ready, for example while the bucket refuses writes, is not helped by a restart.
          livenessProbe:
            tcpSocket:
              port: http2
            failureThreshold: 6
            periodSeconds: 10
          resources:
            limits:
              memory: 1Gi
            requests:
              cpu: 500m
              memory: 256Mi
          volumeMounts:
            - name: config
              mountPath: /etc/flamestore
              readOnly: true
            - name: overrides
              mountPath: /etc/pyroscope/overrides
              readOnly: true
            - name: data
              mountPath: /data
            - name: flamestore-auth
              mountPath: /etc/flamestore-auth
              readOnly: true
      volumes:
        - name: config
          configMap:
            name: profiles-flamestore-config
        - name: overrides
          configMap:
            name: profiles-flamestore-overrides
        - name: flamestore-auth
          projected:
            sources:
              - secret:
                  name: profiles-flamestore-tokens
              - secret:
                  name: profiles-flamestore-auth-file
      topologySpreadConstraints:
        - labelSelector:
            matchLabels:
              app.kubernetes.io/component: store-gateway
              app.kubernetes.io/instance: profiles
              app.kubernetes.io/name: flamestore
          maxSkew: 1
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: ScheduleAnyway
        - labelSelector:
            matchLabels:
              app.kubernetes.io/component: store-gateway
              app.kubernetes.io/instance: profiles
              app.kubernetes.io/name: flamestore
          maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: data
      spec:
        accessModes:
          - ReadWriteOnce
        resources:
          requests:
            storage: 50Gi

---
# Source: flamestore/templates/httproute.yaml
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata:
  name: profiles-flamestore
  namespace: observability
  labels:
    helm.sh/chart: flamestore-0.8.0-dev
    app.kubernetes.io/name: flamestore
    app.kubernetes.io/instance: profiles
    app.kubernetes.io/version: "0.8.0-dev"
    app.kubernetes.io/managed-by: Helm
spec:
  parentRefs:
    - name: public
      namespace: gateways
  hostnames:
    - profiles.example.com
  rules:
    - matches:
        - path:
            type: PathPrefix
            value: /ingest
      backendRefs:
        - name: profiles-flamestore-distributor
          port: 4040
    - matches:
        - path:
            type: PathPrefix
            value: /pyroscope/ingest
      backendRefs:
        - name: profiles-flamestore-distributor
          port: 4040
    - matches:
        - path:
            type: PathPrefix
            value: /profiling/v1/input
      backendRefs:
        - name: profiles-flamestore-distributor
          port: 4040
    - matches:
        - path:
            type: PathPrefix
            value: /api/v2/profile
      backendRefs:
        - name: profiles-flamestore-distributor
          port: 4040
    - matches:
        - path:
            type: PathPrefix
            value: /push.v1.PusherService
      backendRefs:
        - name: profiles-flamestore-distributor
          port: 4040
    - matches:
        - path:
            type: PathPrefix
            value: /v1development/profiles
      backendRefs:
        - name: profiles-flamestore-distributor
          port: 4040
    - matches:
        - path:
            type: PathPrefix
            value: /opentelemetry.proto.collector.profiles.v1development.ProfilesService
      backendRefs:
        - name: profiles-flamestore-distributor
          port: 4040
    - matches:
        - path:
            type: PathPrefix
            value: /api/v1/blocks
      backendRefs:
        - name: profiles-flamestore-compactor
          port: 4040
    - matches:
        - path:
            type: PathPrefix
            value: /api/v1/delete
      backendRefs:
        - name: profiles-flamestore-compactor
          port: 4040
    - matches:
        - path:
            type: PathPrefix
            value: /api/v1/retention
      backendRefs:
        - name: profiles-flamestore-compactor
          port: 4040
    - matches:
        - path:
            type: PathPrefix
            value: /
      backendRefs:
        - name: profiles-flamestore-query-frontend
          port: 4040

---
# Source: flamestore/templates/monitoring.yaml
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: profiles-flamestore
  namespace: observability
  labels:
    helm.sh/chart: flamestore-0.8.0-dev
    app.kubernetes.io/name: flamestore
    app.kubernetes.io/instance: profiles
    app.kubernetes.io/version: "0.8.0-dev"
    app.kubernetes.io/managed-by: Helm
spec:
  selector:
    matchLabels:
      app.kubernetes.io/name: flamestore
      app.kubernetes.io/instance: profiles
    matchExpressions:
      - key: prometheus.io/service-monitor
        operator: NotIn
        values: ["false"]
  endpoints:
    - port: http2
      path: /metrics
      authorization:
        credentials:
          name: profiles-flamestore-tokens
          key: monitor
      interval: 15s
      scrapeTimeout: 10s
      relabelings:
        # The rules and dashboards know the processes by this name, whatever the release is called.
        - targetLabel: job
          replacement: flamestore
        - sourceLabels: [__meta_kubernetes_service_label_app_kubernetes_io_component]
          targetLabel: component
---
# Source: flamestore/templates/test.yaml
# Pushes a profile of the service helm-test as an SDK would, and queries it as Grafana would.
apiVersion: v1
kind: Pod
metadata:
  name: profiles-flamestore-test
  namespace: observability
  labels:
    # Not those of the release, whose Services would lead here.
    app.kubernetes.io/name: flamestore-test
    app.kubernetes.io/instance: profiles
  annotations:
    helm.sh/hook: test
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
    flamestore/stacks: |
      main;work 30
      main;idle 5
spec:
  # A network plugin may take some seconds to admit a new pod.
  restartPolicy: OnFailure
  activeDeadlineSeconds: 90
  automountServiceAccountToken: false
  securityContext:
    fsGroup: 10001
    fsGroupChangePolicy: OnRootMismatch
    runAsGroup: 10001
    runAsNonRoot: true
    runAsUser: 10001
    seccompProfile:
      type: RuntimeDefault
  initContainers:
    - name: push
      image: flamestore:0.8.0-dev
      imagePullPolicy: IfNotPresent
      securityContext:
        allowPrivilegeEscalation: false
        capabilities:
          drop:
          - ALL
        readOnlyRootFilesystem: true
      command: [/usr/bin/flamectl, push, /profile/stacks, --service=helm-test, --format=folded]
      env:
        - name: FLAMESTORE_URL
          value: http://profiles-flamestore-distributor.observability.svc:4040
        - name: FLAMESTORE_TOKEN
          valueFrom:
            secretKeyRef:
              name: profiles-flamestore-tokens
              key: writer
      volumeMounts:
        - name: profile
          mountPath: /profile
  containers:
    - name: query
      image: flamestore:0.8.0-dev
      imagePullPolicy: IfNotPresent
      securityContext:
        allowPrivilegeEscalation: false
        capabilities:
          drop:
          - ALL
        readOnlyRootFilesystem: true
      command: [/usr/bin/flamectl, query, helm-test]
      env:
        - name: FLAMESTORE_URL
          value: http://profiles-flamestore-query-frontend.observability.svc:4040
        - name: FLAMESTORE_TOKEN
          valueFrom:
            secretKeyRef:
              name: profiles-flamestore-tokens
              key: grafana
  volumes:
    - name: profile
      downwardAPI:
        items:
          - path: stacks
            fieldRef:
              fieldPath: metadata.annotations['flamestore/stacks']

