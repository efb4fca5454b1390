# Matches the Helm chart's output for its default values, which a test verifies. The patch also applies to other kinds.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: app
spec:
  template:
    metadata:
      labels:
        tenure/group: app
      annotations:
        # emptyDirs that must not block eviction by the cluster autoscaler. ../README.md shows how to add your own.
        cluster-autoscaler.kubernetes.io/safe-to-evict-local-volumes: tenure-data
    spec:
      initContainers:
        - name: tenure
          image: tenure:0.21.0
          imagePullPolicy: IfNotPresent
          restartPolicy: Always # a native sidecar, which starts before the application and stops after it
          env:
            - name: POD_NAMESPACE
              valueFrom: { fieldRef: { fieldPath: metadata.namespace } }
            - name: TENURE_NAME
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
            - name: TENURE_POD_UID
              valueFrom: { fieldRef: { fieldPath: metadata.uid } }
            - name: TENURE_PEER_HOST
              valueFrom: { fieldRef: { fieldPath: status.podIP } }
            - { name: TENURE_GROUP, value: app }
            - { name: TENURE_SERVICE, value: app-peers.$(POD_NAMESPACE).svc.cluster.local }
            - { name: TENURE_DATA_DIR, value: /var/lib/tenure }
            - { name: TENURE_LEASE_DURATION, value: 2s }
            - { name: TENURE_CLOCK_DRIFT, value: "0.1" }
            - { name: TENURE_SIGTERM, value: handover } # the application has already stopped at SIGTERM
            - { name: TENURE_PEER_PORT, value: "7400" }
            - { name: TENURE_HTTP_PORT, value: "4040" }
            - { name: TENURE_OPS_PORT, value: "9464" }
            - { name: TENURE_TLS_DIR, value: /etc/tenure/tls }
            - { name: TENURE_LOG_LEVEL, value: info }
            - name: POD_CONTROLLER_REVISION_HASH
              valueFrom: { fieldRef: { fieldPath: "metadata.labels['controller-revision-hash']" } }
            - name: POD_NODE_NAME
              valueFrom: { fieldRef: { fieldPath: spec.nodeName } }
            - name: POD_TEMPLATE_HASH
              valueFrom: { fieldRef: { fieldPath: "metadata.labels['pod-template-hash']" } }
            - name: POD_ZONE # empty before Kubernetes 1.35
              valueFrom: { fieldRef: { fieldPath: "metadata.labels['topology.kubernetes.io/zone']" } }
            - name: TENURE_JOB_NAME
              valueFrom: { fieldRef: { fieldPath: "metadata.labels['batch.kubernetes.io/job-name']" } }
            - name: TENURE_LOCKS_ONLY
              valueFrom: { fieldRef: { fieldPath: "metadata.labels['tenure/locks-only']" } }
            - name: TENURE_MAX_MEMBERS
              valueFrom: { fieldRef: { fieldPath: "metadata.labels['tenure/max-members']" } }
            - name: TENURE_VERIFY_ROLLOUTS
              valueFrom: { fieldRef: { fieldPath: "metadata.labels['tenure/verify-rollouts']" } }
            - name: POD_PRIORITY
              valueFrom: { fieldRef: { fieldPath: "metadata.labels['tenure/priority']" } }
            - { name: TENURE_PRIORITY, value: $(POD_PRIORITY) } # indirect, so that a patch can replace the value
          ports:
            - { name: peer, containerPort: 7400 }
            - { name: ops, containerPort: 9464 }
          # Delays the application until the pod has joined the group, or found that it is lost.
          startupProbe:
            httpGet: { path: "/readyz?wait&recovering", port: ops }
            initialDelaySeconds: 1
            periodSeconds: 1
            timeoutSeconds: 10
            failureThreshold: 600
            terminationGracePeriodSeconds: 10
          livenessProbe:
            httpGet: { path: /healthz, port: ops }
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 3
            terminationGracePeriodSeconds: 10 # a hung sidecar would otherwise get the application's grace period
          readinessProbe:
            httpGet: { path: "/readyz?recovering", port: ops }
            periodSeconds: 5
            timeoutSeconds: 3
          resources:
            requests: { cpu: 50m, memory: 96Mi }
            limits: { memory: 256Mi }
          securityContext:
            runAsNonRoot: true
            runAsUser: 65532
            runAsGroup: 65532
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
            seccompProfile: { type: RuntimeDefault }
          volumeMounts:
            - { name: tenure-data, mountPath: /var/lib/tenure }
            - { name: tenure-token, mountPath: /var/run/secrets/kubernetes.io/serviceaccount, readOnly: true }
            - { name: tenure-tls, mountPath: /etc/tenure/tls, readOnly: true }
      volumes:
        - name: tenure-data
          emptyDir: { sizeLimit: 64Mi }
        - name: tenure-token
          projected:
            sources:
              - serviceAccountToken: { path: token, expirationSeconds: 3607 }
              - configMap: { name: kube-root-ca.crt, items: [{ key: ca.crt, path: ca.crt }] }
              - downwardAPI:
                  items:
                    - { path: namespace, fieldRef: { fieldPath: metadata.namespace } }
                    - { path: eligible, fieldRef: { fieldPath: "metadata.labels['tenure/eligible']" } }
                    - { path: promoted, fieldRef: { fieldPath: "metadata.labels['tenure/promoted']" } }
        - name: tenure-tls
          secret: { secretName: app-peers-tls }
