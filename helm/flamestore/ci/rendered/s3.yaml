---
# Source: flamestore/templates/networkpolicy.yaml
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: profiles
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
  name: profiles
  namespace: observability
  labels:
    helm.sh/chart: flamestore-0.8.0-dev
    app.kubernetes.io/name: flamestore
    app.kubernetes.io/instance: profiles
    app.kubernetes.io/version: "0.8.0-dev"
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/component: all
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: flamestore
      app.kubernetes.io/instance: profiles
      app.kubernetes.io/component: all

---
# Source: flamestore/templates/serviceaccount.yaml
apiVersion: v1
kind: ServiceAccount
metadata:
  name: profiles
  namespace: observability
  labels:
    helm.sh/chart: flamestore-0.8.0-dev
    app.kubernetes.io/name: flamestore
    app.kubernetes.io/instance: profiles
    app.kubernetes.io/version: "0.8.0-dev"
    app.kubernetes.io/managed-by: Helm
automountServiceAccountToken: false

---
# Source: flamestore/templates/credentials.yaml
# The pods reload this file, so a change needs no restart.
apiVersion: v1
kind: Secret
metadata:
  name: profiles-auth-file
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
  name: profiles-tokens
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
  name: profiles-config
  namespace: observability
  labels:
    helm.sh/chart: flamestore-0.8.0-dev
    app.kubernetes.io/name: flamestore
    app.kubernetes.io/instance: profiles
    app.kubernetes.io/version: "0.8.0-dev"
    app.kubernetes.io/managed-by: Helm
data:
  config.yaml: |
    multitenancy_enabled: true
    pyroscopedb:
      data_path: /data/local
    shutdown_delay: 5s
    storage:
      backend: s3
      filesystem:
        dir: /data/bucket
      s3:
        access_key_id: flamestore
        bucket_name: profiles
        endpoint: s3.example.com
        secret_access_key: ${BUCKET_SECRET}
---
# Source: flamestore/templates/config.yaml
apiVersion: v1
kind: ConfigMap
metadata:
  name: profiles-overrides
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
  tenants.yaml: |
    discovery:
      tenants: []

---
# Source: flamestore/templates/extra-objects.yaml
apiVersion: v1
data:
  owner: observability
kind: ConfigMap
metadata:
  name: 'profiles-about'

---
# Source: flamestore/templates/services.yaml
apiVersion: v1
kind: Service
metadata:
  name: profiles
  namespace: observability
  labels:
    helm.sh/chart: flamestore-0.8.0-dev
    app.kubernetes.io/name: flamestore
    app.kubernetes.io/instance: profiles
    app.kubernetes.io/version: "0.8.0-dev"
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/component: all
spec:
  type: ClusterIP
  selector:
    app.kubernetes.io/name: flamestore
    app.kubernetes.io/instance: profiles
    app.kubernetes.io/component: all
  ports:
    - name: http2
      port: 4040
      targetPort: http2
---
# Source: flamestore/templates/services.yaml
apiVersion: v1
kind: Service
metadata:
  name: profiles-headless
  namespace: observability
  labels:
    helm.sh/chart: flamestore-0.8.0-dev
    app.kubernetes.io/name: flamestore
    app.kubernetes.io/instance: profiles
    app.kubernetes.io/version: "0.8.0-dev"
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/component: all
    # Prometheus finds each pod by the other Service.
    prometheus.io/service-monitor: "false"
spec:
  type: ClusterIP
  clusterIP: None
  selector:
    app.kubernetes.io/name: flamestore
    app.kubernetes.io/instance: profiles
    app.kubernetes.io/component: all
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
  name: profiles-memberlist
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
kind: StatefulSet
metadata:
  name: profiles
  namespace: observability
  labels:
    helm.sh/chart: flamestore-0.8.0-dev
    app.kubernetes.io/name: flamestore
    app.kubernetes.io/instance: profiles
    app.kubernetes.io/version: "0.8.0-dev"
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/component: all
spec:
  replicas: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: flamestore
      app.kubernetes.io/instance: profiles
      app.kubernetes.io/component: all
  serviceName: profiles-headless
  podManagementPolicy: Parallel
  updateStrategy:
    type: RollingUpdate
  template:
    metadata:
      annotations:
        checksum/config: fa68e71456b542b143d28036b50ac05158b886792989b9927cfd14c3eb14d326
        flamestore/auth.cluster: require
      labels:
        app.kubernetes.io/name: flamestore
        app.kubernetes.io/instance: profiles
        app.kubernetes.io/component: all
    spec:
      serviceAccountName: profiles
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
        - name: flamestore
          image: mirror.example.com/flamestore:0.8.0-dev
          imagePullPolicy: IfNotPresent
          securityContext:
            allowPrivilegeEscalation: false
            capabilities:
              drop:
              - ALL
            readOnlyRootFilesystem: true
          args:
            - -target=all
            - -config.file=/etc/flamestore/config.yaml
            - -runtime-config.file=/etc/pyroscope/overrides/overrides.yaml, /etc/pyroscope/overrides/tenants.yaml
            - -server.http-listen-port=4040
            - -server.grpc-listen-port=9095
            - -server.graceful-shutdown-timeout=75s
            - -memberlist.bind-port=7946
            - -auth.file=/etc/flamestore-auth/credentials.yaml
            - -cluster.secret-file=/etc/flamestore-auth/cluster
            - -cluster.secret-mode=require
            - "-config.expand-env=true"
          env:
            - name: FLAMESTORE_URL
              value: http://127.0.0.1:4040
            - name: BUCKET_SECRET
              valueFrom:
                secretKeyRef:
                  key: secret
                  name: profiles-bucket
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
            name: profiles-config
        - name: overrides
          configMap:
            name: profiles-overrides
        - name: flamestore-auth
          projected:
            sources:
              - secret:
                  name: profiles-tokens
              - secret:
                  name: profiles-auth-file
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: data
      spec:
        accessModes:
          - ReadWriteOnce
        storageClassName: fast
        resources:
          requests:
            storage: 5Gi
---
# Source: flamestore/templates/test.yaml
# Pushes a profile of the service helm-test as an SDK would, and queries it as Grafana would.
apiVersion: v1
kind: Pod
metadata:
  name: profiles-test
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
      image: mirror.example.com/flamestore:0.8.0-dev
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
          value: http://profiles.observability.svc:4040
        - name: FLAMESTORE_TENANT
          value: helm-test
        - name: FLAMESTORE_TOKEN
          valueFrom:
            secretKeyRef:
              name: profiles-tokens
              key: writer
      volumeMounts:
        - name: profile
          mountPath: /profile
  containers:
    - name: query
      image: mirror.example.com/flamestore:0.8.0-dev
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
          value: http://profiles.observability.svc:4040
        - name: FLAMESTORE_TENANT
          value: helm-test
        - name: FLAMESTORE_TOKEN
          valueFrom:
            secretKeyRef:
              name: profiles-tokens
              key: grafana
  volumes:
    - name: profile
      downwardAPI:
        items:
          - path: stacks
            fieldRef:
              fieldPath: metadata.annotations['flamestore/stacks']

