---
# Source: flamestore/templates/networkpolicy.yaml
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: profiles-pyroscope
  namespace: observability
  labels:
    helm.sh/chart: flamestore-0.8.0-dev
    app.kubernetes.io/name: pyroscope
    app.kubernetes.io/instance: profiles
    app.kubernetes.io/version: "0.8.0-dev"
    app.kubernetes.io/managed-by: Helm
    team: "observability"
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: pyroscope
      app.kubernetes.io/instance: profiles
  policyTypes: [Ingress]
  ingress:
    - ports:
        - port: http2
    # The processes among themselves: calls, and gossip over TCP and UDP.
    - from:
        - podSelector:
            matchLabels:
              app.kubernetes.io/name: pyroscope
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
  name: profiles-pyroscope
  namespace: observability
  labels:
    helm.sh/chart: flamestore-0.8.0-dev
    app.kubernetes.io/name: pyroscope
    app.kubernetes.io/instance: profiles
    app.kubernetes.io/version: "0.8.0-dev"
    app.kubernetes.io/managed-by: Helm
    team: "observability"
    app.kubernetes.io/component: all
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: pyroscope
      app.kubernetes.io/instance: profiles
      app.kubernetes.io/component: all

---
# Source: flamestore/templates/serviceaccount.yaml
apiVersion: v1
kind: ServiceAccount
metadata:
  name: profiles-pyroscope
  namespace: observability
  labels:
    helm.sh/chart: flamestore-0.8.0-dev
    app.kubernetes.io/name: pyroscope
    app.kubernetes.io/instance: profiles
    app.kubernetes.io/version: "0.8.0-dev"
    app.kubernetes.io/managed-by: Helm
    team: "observability"
automountServiceAccountToken: false

---
# Source: flamestore/templates/config.yaml
apiVersion: v1
kind: ConfigMap
metadata:
  name: profiles-pyroscope-config
  namespace: observability
  labels:
    helm.sh/chart: flamestore-0.8.0-dev
    app.kubernetes.io/name: pyroscope
    app.kubernetes.io/instance: profiles
    app.kubernetes.io/version: "0.8.0-dev"
    app.kubernetes.io/managed-by: Helm
    team: "observability"
data:
  config.yaml: |
    analytics:
      reporting_enabled: false
    pyroscopedb:
      data_path: /data/local
      max_block_duration: 1h
    shutdown_delay: 5s
    storage:
      backend: filesystem
      filesystem:
        dir: /data/bucket
---
# Source: flamestore/templates/config.yaml
apiVersion: v1
kind: ConfigMap
metadata:
  name: profiles-pyroscope-overrides
  namespace: observability
  labels:
    helm.sh/chart: flamestore-0.8.0-dev
    app.kubernetes.io/name: pyroscope
    app.kubernetes.io/instance: profiles
    app.kubernetes.io/version: "0.8.0-dev"
    app.kubernetes.io/managed-by: Helm
    team: "observability"
data:
  overrides.yaml: |
    overrides:
      anonymous:
        max_global_series_per_tenant: 20000

---
# Source: flamestore/templates/extra-objects.yaml
apiVersion: v1
data:
  owner: observability
kind: ConfigMap
metadata:
  name: 'profiles-pyroscope-about'

---
# Source: flamestore/templates/services.yaml
apiVersion: v1
kind: Service
metadata:
  name: profiles-pyroscope
  namespace: observability
  labels:
    helm.sh/chart: flamestore-0.8.0-dev
    app.kubernetes.io/name: pyroscope
    app.kubernetes.io/instance: profiles
    app.kubernetes.io/version: "0.8.0-dev"
    app.kubernetes.io/managed-by: Helm
    team: "observability"
    app.kubernetes.io/component: all
spec:
  type: ClusterIP
  selector:
    app.kubernetes.io/name: pyroscope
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
  name: profiles-pyroscope-headless
  namespace: observability
  labels:
    helm.sh/chart: flamestore-0.8.0-dev
    app.kubernetes.io/name: pyroscope
    app.kubernetes.io/instance: profiles
    app.kubernetes.io/version: "0.8.0-dev"
    app.kubernetes.io/managed-by: Helm
    team: "observability"
    app.kubernetes.io/component: all
    # Prometheus finds each pod by the other Service.
    prometheus.io/service-monitor: "false"
  annotations:
    owner: observability
spec:
  type: ClusterIP
  clusterIP: None
  selector:
    app.kubernetes.io/name: pyroscope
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
  name: profiles-pyroscope-memberlist
  namespace: observability
  labels:
    helm.sh/chart: flamestore-0.8.0-dev
    app.kubernetes.io/name: pyroscope
    app.kubernetes.io/instance: profiles
    app.kubernetes.io/version: "0.8.0-dev"
    app.kubernetes.io/managed-by: Helm
    team: "observability"
    prometheus.io/service-monitor: "false"
spec:
  type: ClusterIP
  clusterIP: None
  # Members find each other before any of them is ready.
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: pyroscope
    app.kubernetes.io/instance: profiles
  ports:
    - name: memberlist
      port: 7946
      targetPort: memberlist
      appProtocol: "tcp"
---
# Source: flamestore/templates/services.yaml
# The same address for a single process and for roles.
apiVersion: v1
kind: Service
metadata:
  name: profiles-read
  namespace: observability
  labels:
    helm.sh/chart: flamestore-0.8.0-dev
    app.kubernetes.io/name: pyroscope
    app.kubernetes.io/instance: profiles
    app.kubernetes.io/version: "0.8.0-dev"
    app.kubernetes.io/managed-by: Helm
    team: "observability"
    prometheus.io/service-monitor: "false"
spec:
  type: ClusterIP
  selector:
    app.kubernetes.io/name: pyroscope
    app.kubernetes.io/instance: profiles
    app.kubernetes.io/component: all
  ports:
    - name: http2
      port: 80
      targetPort: http2
---
# Source: flamestore/templates/services.yaml
# The same address for a single process and for roles.
apiVersion: v1
kind: Service
metadata:
  name: profiles-write
  namespace: observability
  labels:
    helm.sh/chart: flamestore-0.8.0-dev
    app.kubernetes.io/name: pyroscope
    app.kubernetes.io/instance: profiles
    app.kubernetes.io/version: "0.8.0-dev"
    app.kubernetes.io/managed-by: Helm
    team: "observability"
    prometheus.io/service-monitor: "false"
spec:
  type: ClusterIP
  selector:
    app.kubernetes.io/name: pyroscope
    app.kubernetes.io/instance: profiles
    app.kubernetes.io/component: all
  ports:
    - name: http2
      port: 80
      targetPort: http2

---
# Source: flamestore/templates/workloads.yaml
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: profiles-pyroscope
  namespace: observability
  labels:
    helm.sh/chart: flamestore-0.8.0-dev
    app.kubernetes.io/name: pyroscope
    app.kubernetes.io/instance: profiles
    app.kubernetes.io/version: "0.8.0-dev"
    app.kubernetes.io/managed-by: Helm
    team: "observability"
    app.kubernetes.io/component: all
spec:
  replicas: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: pyroscope
      app.kubernetes.io/instance: profiles
      app.kubernetes.io/component: all
  serviceName: profiles-pyroscope-headless
  podManagementPolicy: Parallel
  updateStrategy:
    type: RollingUpdate
  template:
    metadata:
      annotations:
        checksum/config: de94a78197e98e7a6c25f480483fcbe134706a3f36527903ffdc0eb624a7fec8
        profiles.grafana.com/memory.scrape: "false"
      labels:
        app.kubernetes.io/name: pyroscope
        app.kubernetes.io/instance: profiles
        app.kubernetes.io/component: all
        team: "observability"
    spec:
      serviceAccountName: profiles-pyroscope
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
          image: registry.example.com/flamestore:0.8.0-dev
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
            - -runtime-config.file=/etc/pyroscope/overrides/overrides.yaml
            - -server.http-listen-port=4040
            - -server.grpc-listen-port=9095
            - -server.graceful-shutdown-timeout=75s
            - -memberlist.bind-port=7946
            - -auth.open=true
            - "-log.level=debug"
          env:
            - name: FLAMESTORE_URL
              value: http://127.0.0.1:4040
            - name: GOMEMLIMIT
              value: "1GiB"
            - name: POD_NAME
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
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
              memory: 2Gi
            requests:
              cpu: 500m
              memory: 1Gi
          volumeMounts:
            - name: config
              mountPath: /etc/flamestore
              readOnly: true
            - name: overrides
              mountPath: /etc/pyroscope/overrides
              readOnly: true
            - name: data
              mountPath: /data
      volumes:
        - name: config
          configMap:
            name: profiles-pyroscope-config
        - name: overrides
          configMap:
            name: profiles-pyroscope-overrides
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
# Source: flamestore/templates/ingress.yaml
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  name: profiles-pyroscope
  namespace: observability
  labels:
    helm.sh/chart: flamestore-0.8.0-dev
    app.kubernetes.io/name: pyroscope
    app.kubernetes.io/instance: profiles
    app.kubernetes.io/version: "0.8.0-dev"
    app.kubernetes.io/managed-by: Helm
    team: "observability"
spec:
  ingressClassName: nginx
  rules:
    - host: "pyroscope.example.com"
      http:
        paths:
          - path: /
            pathType: ImplementationSpecific
            backend:
              service:
                name: profiles-pyroscope
                port:
                  name: http2

---
# Source: flamestore/templates/monitoring.yaml
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: profiles-pyroscope
  namespace: observability
  labels:
    helm.sh/chart: flamestore-0.8.0-dev
    app.kubernetes.io/name: pyroscope
    app.kubernetes.io/instance: profiles
    app.kubernetes.io/version: "0.8.0-dev"
    app.kubernetes.io/managed-by: Helm
    team: "observability"
    release: prometheus
spec:
  selector:
    matchLabels:
      app.kubernetes.io/name: pyroscope
      app.kubernetes.io/instance: profiles
    matchExpressions:
      - key: prometheus.io/service-monitor
        operator: NotIn
        values: ["false"]
  targetLabels:
    - app.kubernetes.io/component
  endpoints:
    - port: http2
      path: /metrics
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
  name: profiles-pyroscope-test
  namespace: observability
  labels:
    # Not those of the release, whose Services would lead here.
    app.kubernetes.io/name: pyroscope-test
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
      image: registry.example.com/flamestore:0.8.0-dev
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
          value: http://profiles-pyroscope.observability.svc:4040
      volumeMounts:
        - name: profile
          mountPath: /profile
  containers:
    - name: query
      image: registry.example.com/flamestore:0.8.0-dev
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
          value: http://profiles-pyroscope.observability.svc:4040
  volumes:
    - name: profile
      downwardAPI:
        items:
          - path: stacks
            fieldRef:
              fieldPath: metadata.annotations['flamestore/stacks']

