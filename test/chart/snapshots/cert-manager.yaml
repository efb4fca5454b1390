---
# Source: tenure/templates/poddisruptionbudget.yaml
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: app
  namespace: default
  labels:
    app.kubernetes.io/instance: app
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: tenure
    app.kubernetes.io/version: 0.21.0
    helm.sh/chart: tenure-0.21.0
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      tenure/group: app
    # One pod of a Job or DaemonSet, even a completed one, would block all evictions, because its owner has no scale.
    matchExpressions:
      - { key: batch.kubernetes.io/job-name, operator: DoesNotExist }
      - { key: pod-template-generation, operator: DoesNotExist }
---
# Source: tenure/templates/rights.yaml
apiVersion: v1
kind: ServiceAccount
metadata:
  name: app
  namespace: default
  labels:
    app.kubernetes.io/instance: app
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: tenure
    app.kubernetes.io/version: 0.21.0
    helm.sh/chart: tenure-0.21.0
    tenure/group: app
  annotations:
    helm.sh/resource-policy: keep
    argocd.argoproj.io/sync-options: Prune=false
    argocd.argoproj.io/compare-options: IgnoreExtraneous
    kustomize.toolkit.fluxcd.io/prune: disabled
---
# Source: tenure/templates/worker.yaml
apiVersion: v1
kind: ConfigMap
metadata:
  name: app-worker
  namespace: default
  labels:
    app.kubernetes.io/instance: app
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: tenure
    app.kubernetes.io/version: 0.21.0
    helm.sh/chart: tenure-0.21.0
  annotations:
    kustomize.toolkit.fluxcd.io/substitute: disabled # Flux cannot parse the template strings
data:
  worker.mjs: | (as in charts/tenure/scripts)
---
# Source: tenure/templates/rights.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: app
  namespace: default
  labels:
    app.kubernetes.io/instance: app
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: tenure
    app.kubernetes.io/version: 0.21.0
    helm.sh/chart: tenure-0.21.0
    tenure/group: app
  annotations:
    helm.sh/resource-policy: keep
    argocd.argoproj.io/sync-options: Prune=false
    argocd.argoproj.io/compare-options: IgnoreExtraneous
    kustomize.toolkit.fluxcd.io/prune: disabled
rules:
  # The group lease. RBAC cannot restrict `create` to a resource name.
  - { apiGroups: [coordination.k8s.io], resources: [leases], resourceNames: ["app-peers"], verbs: [get, patch] }
  - { apiGroups: [coordination.k8s.io], resources: [leases], verbs: [create] }
  # Events that announce a new leader.
  - { apiGroups: [""], resources: [events], verbs: [create] }
---
# Source: tenure/templates/rights.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: app
  namespace: default
  labels:
    app.kubernetes.io/instance: app
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: tenure
    app.kubernetes.io/version: 0.21.0
    helm.sh/chart: tenure-0.21.0
    tenure/group: app
  annotations:
    helm.sh/resource-policy: keep
    argocd.argoproj.io/sync-options: Prune=false
    argocd.argoproj.io/compare-options: IgnoreExtraneous
    kustomize.toolkit.fluxcd.io/prune: disabled
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: "app" }
subjects:
  - { kind: ServiceAccount, name: "app", namespace: "default" }
---
# Source: tenure/templates/service.yaml
apiVersion: v1
kind: Service
metadata:
  name: app-peers
  namespace: default
  labels:
    app.kubernetes.io/instance: app
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: tenure
    app.kubernetes.io/version: 0.21.0
    helm.sh/chart: tenure-0.21.0
    tenure/group: app
spec:
  type: ClusterIP
  clusterIP: None
  # Members must find each other before they can be ready.
  publishNotReadyAddresses: true
  selector:
    tenure/group: app
  ports:
    # This port name creates the SRV record _peer._tcp, which lists the pods regardless of a StatefulSet's serviceName.
    - { name: peer, port: 7400, targetPort: 7400, protocol: TCP }
    - { name: ops, port: 9464, targetPort: 9464, protocol: TCP }
---
# Source: tenure/templates/workload.yaml
apiVersion: apps/v1
kind: StatefulSet
metadata:
  labels:
    app.kubernetes.io/instance: app
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: tenure
    app.kubernetes.io/version: 0.21.0
    helm.sh/chart: tenure-0.21.0
  name: app
  namespace: default
spec:
  minReadySeconds: 10
  podManagementPolicy: Parallel
  replicas: 3
  selector:
    matchLabels:
      tenure/group: app
  serviceName: app-peers
  template:
    metadata:
      annotations:
        cluster-autoscaler.kubernetes.io/safe-to-evict-local-volumes: tenure-data,tenure-run
        kubectl.kubernetes.io/default-container: app
        tenure/worker: (hash)
      labels:
        app.kubernetes.io/instance: app
        app.kubernetes.io/name: tenure
        tenure/group: app
    spec:
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
          - podAffinityTerm:
              labelSelector:
                matchLabels:
                  tenure/group: app
              topologyKey: kubernetes.io/hostname
            weight: 100
      automountServiceAccountToken: false
      containers:
      - command:
        - node
        - /opt/worker/worker.mjs
        env:
        - name: TENURE_URL
          value: http://127.0.0.1:4040
        image: tenure:0.21.0
        imagePullPolicy: IfNotPresent
        name: app
        securityContext:
          allowPrivilegeEscalation: false
          capabilities:
            drop:
            - ALL
          readOnlyRootFilesystem: true
        volumeMounts:
        - mountPath: /opt/worker
          name: worker
          readOnly: true
      enableServiceLinks: false
      initContainers:
      - env:
        - name: TENURE_NAME
          valueFrom:
            fieldRef:
              fieldPath: metadata.name
        - name: TENURE_POD_UID
          valueFrom:
            fieldRef:
              fieldPath: metadata.uid
        - name: TENURE_PEER_HOST
          valueFrom:
            fieldRef:
              fieldPath: status.podIP
        - name: TENURE_GROUP
          value: app
        - name: TENURE_SERVICE
          value: app-peers.default.svc.cluster.local
        - name: TENURE_DATA_DIR
          value: /var/lib/tenure
        - name: TENURE_LEASE_DURATION
          value: 2s
        - name: TENURE_CLOCK_DRIFT
          value: "0.1"
        - name: TENURE_SIGTERM
          value: handover
        - name: TENURE_PEER_PORT
          value: "7400"
        - name: TENURE_HTTP_PORT
          value: "4040"
        - name: TENURE_OPS_PORT
          value: "9464"
        - name: TENURE_TLS_DIR
          value: /etc/tenure/tls
        - name: TENURE_LOG_LEVEL
          value: info
        - name: POD_CONTROLLER_REVISION_HASH
          valueFrom:
            fieldRef:
              fieldPath: metadata.labels['controller-revision-hash']
        - name: POD_NODE_NAME
          valueFrom:
            fieldRef:
              fieldPath: spec.nodeName
        - name: POD_TEMPLATE_HASH
          valueFrom:
            fieldRef:
              fieldPath: metadata.labels['pod-template-hash']
        - name: POD_ZONE
          valueFrom:
            fieldRef:
              fieldPath: metadata.labels['topology.kubernetes.io/zone']
        - name: TENURE_JOB_NAME
          valueFrom:
            fieldRef:
              fieldPath: metadata.labels['batch.kubernetes.io/job-name']
        - name: TENURE_LOCKS_ONLY
          valueFrom:
            fieldRef:
              fieldPath: metadata.labels['tenure/locks-only']
        - name: TENURE_MAX_MEMBERS
          valueFrom:
            fieldRef:
              fieldPath: metadata.labels['tenure/max-members']
        - name: TENURE_PRIORITY
          valueFrom:
            fieldRef:
              fieldPath: metadata.labels['tenure/priority']
        - name: TENURE_VERIFY_ROLLOUTS
          valueFrom:
            fieldRef:
              fieldPath: metadata.labels['tenure/verify-rollouts']
        image: tenure:0.21.0
        imagePullPolicy: IfNotPresent
        livenessProbe:
          failureThreshold: 3
          httpGet:
            path: /healthz
            port: ops
          periodSeconds: 10
          terminationGracePeriodSeconds: 10
          timeoutSeconds: 5
        name: tenure
        ports:
        - containerPort: 7400
          name: peer
        - containerPort: 9464
          name: ops
        readinessProbe:
          httpGet:
            path: /readyz?recovering
            port: ops
          periodSeconds: 5
          timeoutSeconds: 3
        resources:
          limits:
            memory: 256Mi
          requests:
            cpu: 50m
            memory: 96Mi
        restartPolicy: Always
        securityContext:
          allowPrivilegeEscalation: false
          capabilities:
            drop:
            - ALL
          readOnlyRootFilesystem: true
          runAsGroup: 65532
          runAsNonRoot: true
          runAsUser: 65532
          seccompProfile:
            type: RuntimeDefault
        startupProbe:
          failureThreshold: 600
          httpGet:
            path: /readyz?wait&recovering
            port: ops
          initialDelaySeconds: 1
          periodSeconds: 1
          terminationGracePeriodSeconds: 10
          timeoutSeconds: 10
        volumeMounts:
        - mountPath: /var/lib/tenure
          name: tenure-data
        - mountPath: /var/run/secrets/kubernetes.io/serviceaccount
          name: tenure-token
          readOnly: true
        - mountPath: /etc/tenure/tls
          name: tenure-tls
          readOnly: true
      securityContext:
        fsGroup: 65532
        runAsGroup: 65532
        runAsNonRoot: true
        runAsUser: 65532
        seccompProfile:
          type: RuntimeDefault
      serviceAccountName: app
      terminationGracePeriodSeconds: 39
      topologySpreadConstraints:
      - labelSelector:
          matchLabels:
            tenure/group: app
        maxSkew: 1
        nodeTaintsPolicy: Honor
        topologyKey: kubernetes.io/hostname
        whenUnsatisfiable: ScheduleAnyway
      - labelSelector:
          matchLabels:
            tenure/group: app
        maxSkew: 1
        nodeTaintsPolicy: Honor
        topologyKey: topology.kubernetes.io/zone
        whenUnsatisfiable: ScheduleAnyway
      volumes:
      - emptyDir:
          sizeLimit: 64Mi
        name: tenure-data
      - name: tenure-token
        projected:
          sources:
          - serviceAccountToken:
              expirationSeconds: 3607
              path: token
          - configMap:
              items:
              - key: ca.crt
                path: ca.crt
              name: kube-root-ca.crt
          - downwardAPI:
              items:
              - fieldRef:
                  fieldPath: metadata.namespace
                path: namespace
              - fieldRef:
                  fieldPath: metadata.labels['tenure/eligible']
                path: eligible
              - fieldRef:
                  fieldPath: metadata.labels['tenure/promoted']
                path: promoted
      - name: tenure-tls
        secret:
          secretName: app-peers-tls
      - configMap:
          name: app-worker
        name: worker
---
# Source: tenure/templates/certificate.yaml
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: app-peers-issuer
  namespace: default
  labels:
    app.kubernetes.io/instance: app
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: tenure
    app.kubernetes.io/version: 0.21.0
    helm.sh/chart: tenure-0.21.0
spec:
  isCA: true
  commonName: tenure peers CA
  secretName: app-peers-issuer
  duration: 87600h
  renewBefore: 8760h
  privateKey: { algorithm: ECDSA, size: 256, rotationPolicy: Never }
  usages: [cert sign, crl sign]
  issuerRef: { name: app-peers-root, kind: Issuer, group: cert-manager.io }
---
# Source: tenure/templates/certificate.yaml
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: app-peers
  namespace: default
  labels:
    app.kubernetes.io/instance: app
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: tenure
    app.kubernetes.io/version: 0.21.0
    helm.sh/chart: tenure-0.21.0
spec:
  secretName: "app-peers-tls"
  # Flagger would give the serving pods a copy of the Secret, which misses a renewal.
  secretTemplate:
    annotations: { flagger.app/config-tracking: disabled }
  duration: 2160h
  renewBefore: 720h
  dnsNames:
    - "app-peers.default.svc.cluster.local"
    - "*.app-peers.default.svc.cluster.local"
  usages: [digital signature, server auth, client auth]
  privateKey: { algorithm: ECDSA, size: 256, rotationPolicy: Always }
  issuerRef:
    name: "app-peers"
    kind: Issuer
    group: cert-manager.io
---
# Source: tenure/templates/certificate.yaml
apiVersion: cert-manager.io/v1
kind: Issuer
metadata:
  name: app-peers-root
  namespace: default
  labels:
    app.kubernetes.io/instance: app
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: tenure
    app.kubernetes.io/version: 0.21.0
    helm.sh/chart: tenure-0.21.0
spec:
  selfSigned: {}
---
# Source: tenure/templates/certificate.yaml
apiVersion: cert-manager.io/v1
kind: Issuer
metadata:
  name: app-peers
  namespace: default
  labels:
    app.kubernetes.io/instance: app
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: tenure
    app.kubernetes.io/version: 0.21.0
    helm.sh/chart: tenure-0.21.0
spec:
  ca: { secretName: app-peers-issuer }
---
# Source: tenure/templates/tests/holder.yaml
apiVersion: v1
kind: ConfigMap
metadata:
  name: app-test-holder
  namespace: default
  labels:
    app.kubernetes.io/instance: app
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: tenure
    app.kubernetes.io/version: 0.21.0
    helm.sh/chart: tenure-0.21.0
  annotations:
    helm.sh/hook: test
    helm.sh/hook-weight: "-1"
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
    kustomize.toolkit.fluxcd.io/substitute: disabled # Flux cannot parse the template strings
data:
  holder.mjs: | (as in charts/tenure/scripts)
---
# Source: tenure/templates/tests/holder.yaml
apiVersion: v1
kind: Pod
metadata:
  name: app-test-holder
  namespace: default
  labels:
    app.kubernetes.io/instance: app
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: tenure
    app.kubernetes.io/version: 0.21.0
    helm.sh/chart: tenure-0.21.0
    sidecar.istio.io/inject: "false"
    tenure/test: app
  annotations:
    helm.sh/hook: test
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
    linkerd.io/inject: disabled
spec:
  restartPolicy: Never
  automountServiceAccountToken: false
  enableServiceLinks: false
  containers:
    - name: holder
      image: "tenure:0.21.0"
      imagePullPolicy: IfNotPresent
      resources:
        limits:
          memory: 256Mi
        requests:
          cpu: 50m
          memory: 96Mi
      securityContext:
        allowPrivilegeEscalation: false
        capabilities:
          drop:
          - ALL
        readOnlyRootFilesystem: true
        runAsGroup: 65532
        runAsNonRoot: true
        runAsUser: 65532
        seccompProfile:
          type: RuntimeDefault
      command: [node, /opt/test/holder.mjs]
      env:
        - { name: SERVICE, value: "app-peers.default.svc.cluster.local" }
        - { name: PORT, value: "9464" }
        - { name: DEADLINE_SECONDS, value: "60" }
      volumeMounts:
        - { name: script, mountPath: /opt/test, readOnly: true }
  volumes:
    - name: script
      configMap: { name: app-test-holder }
