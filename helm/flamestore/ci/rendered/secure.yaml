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
  name: profiles-flamestore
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
  name: profiles-flamestore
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
  name: profiles-flamestore-auth-file
  namespace: observability
  labels:
    helm.sh/chart: flamestore-0.8.0-dev
    app.kubernetes.io/name: flamestore
    app.kubernetes.io/instance: profiles
    app.kubernetes.io/version: "0.8.0-dev"
    app.kubernetes.io/managed-by: Helm
data:
  credentials.yaml: Y3JlZGVudGlhbHM6Ci0gYWxsX3RlbmFudHM6IHRydWUKICBuYW1lOiBhZG1pbgogIHJvbGVzOgogIC0gYWRtaW4KICBzZWNyZXRzOgogIC0gZmlsZTogYWRtaW4KLSBuYW1lOiBncmFmYW5hCiAgcm9sZXM6CiAgLSByZWFkZXIKICBzZWNyZXRzOgogIC0gZmlsZTogZ3JhZmFuYQogIHRlbmFudHM6CiAgLSB0ZWFtLWEKICAtIHRlYW0tYgotIG5hbWU6IG1vbml0b3IKICByb2xlczoKICAtIG1vbml0b3IKICBzZWNyZXRzOgogIC0gZmlsZTogbW9uaXRvcgotIG5hbWU6IHRlYW0tYwogIHJvbGVzOgogIC0gd3JpdGVyCiAgc2VjcmV0czoKICAtIHNoYTI1NjogN2Y0N2M5MzU3MmNlNzVmNDBiMzJiMWIyNTViNTg0MTIzMmQzNDgyZjY3NGJmOTIyNzZmOWM1Y2Y3NjY5NzcxZQogIHRlbmFudHM6CiAgLSB0ZWFtLWMKLSBuYW1lOiB3cml0ZXIKICByb2xlczoKICAtIHdyaXRlcgogIHNlY3JldHM6CiAgLSBmaWxlOiB3cml0ZXIKICB0ZW5hbnRzOgogIC0gdGVhbS1hCiAgLSB0ZWFtLWIKaXNzdWVyczoKLSBhdWRpZW5jZXM6CiAgLSBncmFmYW5hCiAgZ3JhbnRzOgogIC0gYWxsX3RlbmFudHM6IHRydWUKICAgIGNsYWltOiBncm91cHMKICAgIGhhczogcGVyZm9ybWFuY2UKICAgIHJvbGVzOgogICAgLSByZWFkZXIKICBpc3N1ZXI6IGh0dHBzOi8vbG9naW4uZXhhbXBsZS5jb20KICBrZXlzOiBodHRwczovL2xvZ2luLmV4YW1wbGUuY29tL2tleXM=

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
    discovery:
      enabled: true
      interval: 15s
      namespaces:
      - shop
      service_account_dir: /etc/flamestore-discovery
      tenant: team-a
    multitenancy_enabled: true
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
  tenants.yaml: |
    discovery:
      tenants: []

---
# Source: flamestore/templates/datasource.yaml
apiVersion: v1
kind: ConfigMap
metadata:
  name: profiles-flamestore-datasource
  namespace: observability
  labels:
    helm.sh/chart: flamestore-0.8.0-dev
    app.kubernetes.io/name: flamestore
    app.kubernetes.io/instance: profiles
    app.kubernetes.io/version: "0.8.0-dev"
    app.kubernetes.io/managed-by: Helm
    grafana_datasource: "1"
data:
  observability-profiles-flamestore.yaml: |
    apiVersion: 1
    datasources:
    - access: proxy
      basicAuth: true
      basicAuthUser: grafana
      jsonData:
        httpHeaderName1: X-Scope-OrgID
        minStep: 15s
        tlsAuthWithCACert: true
      name: Flamestore
      secureJsonData:
        basicAuthPassword: $FLAMESTORE_TOKEN
        httpHeaderValue1: team-a
        tlsCACert: $FLAMESTORE_CA
      type: grafana-pyroscope-datasource
      uid: flamestore
      url: https://profiles-flamestore.observability.svc:4040

---
# Source: flamestore/templates/discovery.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  labels:
    app.kubernetes.io/instance: profiles
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: flamestore
    app.kubernetes.io/version: 0.8.0-dev
    helm.sh/chart: flamestore-0.8.0-dev
  name: observability:profiles-flamestore:discovery
  namespace: shop
rules:
  - apiGroups: [""]
    resources: [pods]
    verbs: [list, watch]
---
# Source: flamestore/templates/discovery.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  labels:
    app.kubernetes.io/instance: profiles
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: flamestore
    app.kubernetes.io/version: 0.8.0-dev
    helm.sh/chart: flamestore-0.8.0-dev
  name: observability:profiles-flamestore:discovery
  namespace: shop
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: observability:profiles-flamestore:discovery
subjects:
  - kind: ServiceAccount
    name: profiles-flamestore
    namespace: observability

---
# Source: flamestore/templates/services.yaml
apiVersion: v1
kind: Service
metadata:
  name: profiles-flamestore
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
      appProtocol: "https"
---
# Source: flamestore/templates/services.yaml
apiVersion: v1
kind: Service
metadata:
  name: profiles-flamestore-headless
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
      appProtocol: "https"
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
kind: StatefulSet
metadata:
  name: profiles-flamestore
  namespace: observability
  labels:
    helm.sh/chart: flamestore-0.8.0-dev
    app.kubernetes.io/name: flamestore
    app.kubernetes.io/instance: profiles
    app.kubernetes.io/version: "0.8.0-dev"
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/component: all
spec:
  replicas: 3
  selector:
    matchLabels:
      app.kubernetes.io/name: flamestore
      app.kubernetes.io/instance: profiles
      app.kubernetes.io/component: all
  serviceName: profiles-flamestore-headless
  podManagementPolicy: Parallel
  updateStrategy:
    type: RollingUpdate
  template:
    metadata:
      annotations:
        checksum/config: f2ec28ddbb00be7509174e8bf377c3a1caaa1779d4ae5d408da5cef13ffb9ac9
        flamestore/auth.cluster: require
        flamestore/tls.cluster: require
      labels:
        app.kubernetes.io/name: flamestore
        app.kubernetes.io/instance: profiles
        app.kubernetes.io/component: all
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
        - name: flamestore
          image: flamestore:0.8.0-dev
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
            - -api.external-url=https://profiles.example.com
            - -memberlist.bind-port=7946
            - -memberlist.cluster-label=observability-profiles-flamestore
            - -memberlist.join=dns+profiles-flamestore-memberlist.observability.svc.cluster.local.:7946
            - -ingester.availability-zone=$(AVAILABILITY_ZONE)
            - -auth.file=/etc/flamestore-auth/credentials.yaml
            - -cluster.secret-file=/etc/flamestore-auth/cluster
            - -cluster.secret-mode=require
            - -server.grpc-tls-cert-path=/etc/flamestore-tls/tls.crt
            - -server.grpc-tls-key-path=/etc/flamestore-tls/tls.key
            - -server.http-tls-cert-path=/etc/flamestore-tls/tls.crt
            - -server.http-tls-key-path=/etc/flamestore-tls/tls.key
            - -ingester.client.tls-enabled=true
            - -ingester.client.tls-ca-path=/etc/flamestore-tls/ca.crt
            - -ingester.client.tls-server-name=profiles-flamestore.observability.svc
          env:
            - name: FLAMESTORE_URL
              value: https://localhost:4040
            - name: FLAMESTORE_TLS_CA
              value: /etc/flamestore-tls/ca.crt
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
              scheme: HTTPS
            failureThreshold: 900
            periodSeconds: 1
          readinessProbe:
            httpGet:
              path: /ready
              port: http2
              scheme: HTTPS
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
            - name: flamestore-tls
              mountPath: /etc/flamestore-tls
              readOnly: true
            - name: flamestore-discovery
              mountPath: /etc/flamestore-discovery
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
                  name: profiles-tokens
              - secret:
                  name: profiles-flamestore-auth-file
        - name: flamestore-tls
          secret:
            secretName: profiles-flamestore-tls
        - name: flamestore-discovery
          projected:
            sources:
              - serviceAccountToken:
                  path: token
              - configMap:
                  name: kube-root-ca.crt
      topologySpreadConstraints:
        - labelSelector:
            matchLabels:
              app.kubernetes.io/component: all
              app.kubernetes.io/instance: profiles
              app.kubernetes.io/name: flamestore
          maxSkew: 1
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: ScheduleAnyway
        - labelSelector:
            matchLabels:
              app.kubernetes.io/component: all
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
# Source: flamestore/templates/ingress.yaml
apiVersion: networking.k8s.io/v1
kind: Ingress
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
    nginx.ingress.kubernetes.io/backend-protocol: HTTPS
    nginx.ingress.kubernetes.io/proxy-body-size: 256m
spec:
  ingressClassName: nginx
  tls:
    - hosts:
      - profiles.example.com
      secretName: profiles-example-com
  rules:
    - host: "profiles.example.com"
      http:
        paths:
          - path: /
            pathType: Prefix
            backend:
              service:
                name: profiles-flamestore
                port:
                  name: http2

---
# Source: flamestore/templates/certificate.yaml
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: profiles-flamestore-ca
  namespace: observability
  labels:
    helm.sh/chart: flamestore-0.8.0-dev
    app.kubernetes.io/name: flamestore
    app.kubernetes.io/instance: profiles
    app.kubernetes.io/version: "0.8.0-dev"
    app.kubernetes.io/managed-by: Helm
spec:
  isCA: true
  commonName: profiles-flamestore-ca
  secretName: profiles-flamestore-ca
  # Ten years. A renewal keeps the key, so that issued certificates stay valid.
  duration: 87600h
  privateKey:
    algorithm: ECDSA
    rotationPolicy: Never
  issuerRef:
    kind: Issuer
    name: profiles-flamestore-self-signed
---
# Source: flamestore/templates/certificate.yaml
apiVersion: cert-manager.io/v1
kind: Certificate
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
  secretName: profiles-flamestore-tls
  dnsNames:
    - profiles-flamestore.observability.svc
    - localhost
    - profiles-flamestore
    - profiles-flamestore.observability
    - profiles-flamestore.observability.svc.cluster.local
  usages: [digital signature, server auth]
  privateKey:
    algorithm: ECDSA
    rotationPolicy: Always
  issuerRef:
    kind: Issuer
    name: profiles-flamestore-ca

---
# Source: flamestore/templates/certificate.yaml
apiVersion: cert-manager.io/v1
kind: Issuer
metadata:
  name: profiles-flamestore-self-signed
  namespace: observability
  labels:
    helm.sh/chart: flamestore-0.8.0-dev
    app.kubernetes.io/name: flamestore
    app.kubernetes.io/instance: profiles
    app.kubernetes.io/version: "0.8.0-dev"
    app.kubernetes.io/managed-by: Helm
spec:
  selfSigned: {}
---
# Source: flamestore/templates/certificate.yaml
apiVersion: cert-manager.io/v1
kind: Issuer
metadata:
  name: profiles-flamestore-ca
  namespace: observability
  labels:
    helm.sh/chart: flamestore-0.8.0-dev
    app.kubernetes.io/name: flamestore
    app.kubernetes.io/instance: profiles
    app.kubernetes.io/version: "0.8.0-dev"
    app.kubernetes.io/managed-by: Helm
spec:
  ca:
    secretName: profiles-flamestore-ca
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
          name: profiles-tokens
          key: monitor
      scheme: https
      tlsConfig:
        serverName: profiles-flamestore.observability.svc
        ca:
          secret:
            name: profiles-flamestore-tls
            key: ca.crt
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
          value: https://profiles-flamestore.observability.svc:4040
        - name: FLAMESTORE_TENANT
          value: team-a
        - name: FLAMESTORE_TOKEN
          valueFrom:
            secretKeyRef:
              name: profiles-tokens
              key: writer
        - name: FLAMESTORE_TLS_CA
          value: /tls/ca.crt
      volumeMounts:
        - name: profile
          mountPath: /profile
        - name: tls
          mountPath: /tls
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
          value: https://profiles-flamestore.observability.svc:4040
        - name: FLAMESTORE_TENANT
          value: team-a
        - name: FLAMESTORE_TOKEN
          valueFrom:
            secretKeyRef:
              name: profiles-tokens
              key: grafana
        - name: FLAMESTORE_TLS_CA
          value: /tls/ca.crt
      volumeMounts:
        - name: tls
          mountPath: /tls
  volumes:
    - name: profile
      downwardAPI:
        items:
          - path: stacks
            fieldRef:
              fieldPath: metadata.annotations['flamestore/stacks']
    - name: tls
      secret:
        secretName: profiles-flamestore-tls
        items:
          - { key: ca.crt, path: ca.crt }

