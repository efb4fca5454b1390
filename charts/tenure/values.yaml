# Default values for the tenure chart.
#
# `npm run docs` generates values.schema.json, files/defaults.yaml and the table in README.md from this file. The comment
# directly above a key is its description. An optional last line, `@schema {…}`, extends the schema that is inferred from
# the default value.

# Replaces `tenure` in <release>-tenure, the base name of all objects when this chart is a dependency. A standalone
# installation uses the release name.
nameOverride: ""

# Replaces the entire base name of all objects. The name is truncated to 46 characters.
fullnameOverride: ""

# Labels to add to every object and pod.
# @schema {additionalProperties: {type: string}}
commonLabels: {}

# Number of pods. Two can fail over while the API server is reachable, three can fail over without it, and five tolerate
# two failures. Up to five pods are voters. Set to null to let an autoscaler manage the count.
# @schema {type: [integer, "null"], minimum: 0, maximum: 50}
replicas: 3

# Creates a group for sidecar injection instead of running a workload. Pods join by setting the label `tenure/inject` to
# the group's name. Requires the tenure-inject chart; see docs/install/sidecar-injection.md.
inject: false

# Keeps a pod of a new revision unready until that revision has led successfully, so that a broken release cannot replace
# the working pods; see docs/guides/high-availability.md#verified-rollouts. It applies to every workload of the group,
# unless its entry in `workloads` or its pod label `tenure/verify-rollouts` differs.
verifyRollouts: false

# The workloads of an application that share this group, keyed by any name; see docs/guides/multiple-workloads.md. In
# each entry, `serviceAccount` is an existing account that receives the sidecar's RBAC permissions, `locksOnly` keeps the
# pods from becoming the leader, `priority` (0 to 100) prefers them as the leader, `verifyRollouts` overrides the value of
# that name, and `hook` prepares the group for a pre-install or pre-upgrade hook.
# @schema {additionalProperties: {type: [object, "null"], additionalProperties: false, properties: {serviceAccount: {type: [string, "null"]}, locksOnly: {type: [boolean, "null"]}, priority: {type: [integer, "null"], minimum: 0, maximum: 100}, verifyRollouts: {type: [boolean, "null"]}, hook: {type: [boolean, "null"]}}}}
workloads: {}

image:
  # Sidecar image repository. There is no public image yet: build it from the Dockerfile and push it to your registry.
  # @schema {minLength: 1}
  repository: tenure
  # Sidecar image tag. Defaults to the chart's appVersion.
  tag: ""
  # Sidecar image digest (sha256:…). Takes precedence over the tag.
  # @schema {pattern: "^(sha256:[0-9a-f]{64})?$"}
  digest: ""
  # Pull policy for the sidecar image.
  # @schema {enum: [Always, IfNotPresent, Never]}
  pullPolicy: IfNotPresent
  # Image pull secrets for the pods that this chart creates.
  # @schema {items: {type: object, required: [name], properties: {name: {type: string}}, additionalProperties: false}}
  pullSecrets: []

sidecar:
  # Runs tenure as a native sidecar (Kubernetes 1.29 or later), which starts before the application and stops after it.
  # If false, tenure runs as a plain container.
  native: true
  # Minimum log level.
  # @schema {enum: [fatal, error, warn, info, debug, trace, silent]}
  logLevel: info
  # Additional environment variables for the sidecar. Do not repeat variables for which the chart has a value.
  # @schema {items: {type: object, required: [name], properties: {name: {type: string}, value: {type: string}}}}
  env: []
  # Resources for the sidecar and for other containers that use its image, including the Jobs and `helm test`. There is
  # no CPU limit by default, because a throttled sidecar misses heartbeats and can lose leadership.
  # @schema {additionalProperties: true}
  resources:
    requests:
      cpu: 50m
      memory: 96Mi
    limits:
      memory: 256Mi
  # Security context of the sidecar. The default meets the restricted Pod Security Standard.
  # @schema {additionalProperties: true}
  securityContext:
    runAsNonRoot: true
    runAsUser: 65532
    runAsGroup: 65532
    allowPrivilegeEscalation: false
    readOnlyRootFilesystem: true
    capabilities:
      drop: [ALL]
    seccompProfile:
      type: RuntimeDefault
  ports:
    # Port for traffic between sidecars, protected by mutual TLS.
    # @schema {minimum: 1, maximum: 65535}
    peer: 7400
    # Port of the lock API, which listens on localhost.
    # @schema {minimum: 1, maximum: 65535}
    lock: 4040
    # Port for metrics and probes (the operations port).
    # @schema {minimum: 1, maximum: 65535}
    ops: 9464
    # Port for traffic between the relays of a singleton. It is used only with `workload.relay` or `tenure/relay`.
    # @schema {minimum: 1, maximum: 65535}
    relay: 7401
  # Seconds that a new pod may take to join the group before its sidecar is restarted. With a native sidecar, the
  # application starts after the pod has joined, or has found that the group is lost.
  # @schema {minimum: 10, maximum: 86400}
  startupSeconds: 600

lease:
  # Leader lease duration, from 300ms to 1h. After a crash, leadership fails over within this time, and named locks
  # within 2.5 times this time. Read docs/operations/tuning.md before you shorten it.
  duration: 2s
  # While the group observes stalls, such as CPU starvation, the lease duration grows by up to this factor. The leader
  # then survives longer pauses, and a failover takes longer. 1 disables stretching.
  # @schema {minimum: 1, maximum: 32}
  maxStretch: 4
  # Interval at which the leader renews its lease. Defaults to one fifth of the lease duration, and must be less than
  # about 40% of it at the default clock drift.
  heartbeatInterval: ""
  # If the leader's application does not poll the sidecar for this long, leadership moves to a pod whose application is
  # polling. From 0 (disabled) to 10h. Defaults to ten lease durations.
  # @schema {type: [string, integer]}
  applicationTimeout: ""
  # The same for a leader that renews continuously, as in Go and Java. From 0 (disabled) to 10h. Defaults to
  # applicationTimeout if that is set, and otherwise to 4s, or to two lease durations if that is longer.
  # @schema {type: [string, integer]}
  renewalTimeout: ""
  # Lets a surviving voter recover from quorum loss in about 10 s instead of 5 minutes. In return, losing a voter just
  # as an API server outage begins stops all locks until the outage ends. Disable it if one failure is likely to take
  # down both, for example if the pods run on the same node as the only API server.
  fastRecovery: true
  # Group lease duration, in whole seconds from 2s to 1h. A longer one tolerates longer API server outages, and a shorter
  # one recovers sooner from the loss of all pods. Defaults to 5m with three or more voters, and otherwise to 110s.
  groupDuration: ""
  # Maximum error in the rate of any clock, as a fraction: 0.1 means 10%.
  # @schema {type: [number, string], exclusiveMinimum: 0, exclusiveMaximum: 0.5}
  clockDrift: 0.1

# How the leader is chosen and marked; see docs/guides/leader-election.md.
leader:
  priorityByLabel:
    # Pod label that determines a pod's priority, such as app.kubernetes.io/version or topology.kubernetes.io/zone.
    # Pods have the zone label by default only from Kubernetes 1.35.
    # The pod label `tenure/priority` and `workloads.<name>.priority` take precedence.
    name: ""
    # Priority from 0 to 100 for each value of that label. Other pods have priority 0. Quote versions, because YAML
    # reads the key 1.10 as 1.1.
    # @schema {additionalProperties: {type: integer, minimum: 0, maximum: 100}, propertyNames: {pattern: "^[-_.A-Za-z0-9]+$"}}
    values: {}
  # If set, leadership moves to a pod with a higher priority after that pod has been ready to lead for this long, from
  # 1s to 1h. Otherwise, priority applies only when a new leader is needed.
  priorityTakeoverDelay: ""
  # Hands leadership over if the leader has lost access to the API server and another pod still has access.
  handoverOnApiLoss: false
  # Adds the label tenure/leader=true to the leader's pod. Requires `leaderService.labelPermission`.
  label: false
  # Pod deletion cost of the leader's pod, such as 1000, so that a Deployment removes that pod last when it scales down.
  # 0 sets no cost. Requires `leaderService.labelPermission`.
  # @schema {minimum: 0, maximum: 2147483647}
  deletionCost: 0

locks:
  # The number of named locks that the group can hold or wait for at once. The sidecar's default memory limit suits the
  # default; see docs/internals/named-locks.md#limits before you raise it.
  # @schema {minimum: 1, maximum: 65536}
  max: 16384

stopping:
  # Seconds that the application may take to shut down after SIGTERM. Used to calculate the pod's termination grace
  # period.
  # @schema {minimum: 0, maximum: 86400}
  applicationSeconds: 30
  # How long the application may take to finish its work in a planned handover, such as a transfer, from 0 to 1h. It
  # also applies after a plain-container sidecar receives SIGTERM. Defaults to 10s, to `applicationSeconds` with
  # `workload.singleton`, and to the pod's termination grace period for an injected singleton.
  # @schema {type: [string, integer]}
  drainTimeout: ""

serviceAccount:
  # Existing service account for the pods, to which the chart grants the sidecar's RBAC permissions. If empty, the chart
  # creates an account, or uses `default` when `inject` is true.
  name: ""
  # Existing Secret with a long-lived token for that account, which the sidecar then uses instead of a pod-bound token.
  # It stays valid when the pod is force-deleted; see docs/operations/troubleshooting.md#force-deleted-pods.
  tokenSecret: ""

leaderService:
  # Ports of the Service <name>-leader, which routes to the leader. Defaults to the ports in `workload.ports`. If both
  # are empty, the Service is not created.
  # @schema {items: {type: object, required: [port]}}
  ports: []
  # Resource that the pods may patch to label themselves, for the leader Service, `leader.label` and
  # `leader.deletionCost`. The leader Service of a StatefulSet needs `none`. `auto` is `none` if this chart's own
  # StatefulSet needs no more, and otherwise `pods/status`, which a namespace administrator cannot grant. A namespace
  # administrator can grant the broader `pods` instead; see SECURITY.md.
  # @schema {enum: [auto, pods/status, pods, none]}
  labelPermission: auto
  # Routes to the leader even if its pod is unready, as it is during the trial of a verified rollout. This also overrides
  # the application's readiness probe. If null, it is on with `verifyRollouts`, unless the kubelet runs such a probe.
  # @schema {type: [boolean, "null"]}
  publishNotReadyAddresses: null

tls:
  # Source of the peer certificates. `chart`: a Job creates them, and a CronJob rotates them twice a year.
  # `cert-manager`: cert-manager issues them. `secret`: you provide a Secret. `none`: TLS is disabled, and any client
  # that can reach the peer port can join the group; use only for testing.
  # @schema {enum: [chart, cert-manager, secret, none]}
  mode: chart
  # Name of the Secret that contains tls.crt, tls.key and ca.crt. Required in `secret` mode. In other modes, defaults to
  # <name>-peers-tls.
  secretName: ""
  certManager:
    # Existing Issuer or ClusterIssuer, whose CA must sign certificates for this group only. If empty, the chart creates
    # a dedicated CA.
    # @schema {properties: {name: {type: string}, kind: {enum: [Issuer, ClusterIssuer]}, group: {type: string}}}
    issuerRef: {}
    # Validity period of the certificate.
    duration: 2160h
    # How long before expiry the certificate is renewed.
    renewBefore: 720h

service:
  # Creates the headless Service that the sidecars use to discover each other.
  create: true
  # Name of the headless Service. Defaults to <name>-peers.
  # @schema {maxLength: 63}
  name: ""
  # DNS domain of the cluster, with or without a trailing dot.
  # @schema {minLength: 1}
  clusterDomain: cluster.local
  # Annotations for the headless Service.
  # @schema {additionalProperties: {type: string}}
  annotations: {}

podDisruptionBudget:
  # Creates a PodDisruptionBudget, which preserves quorum while nodes are drained. It does not cover the pods of Jobs
  # and DaemonSets.
  enabled: true
  # Number or percentage of the group's pods that may be evicted at the same time.
  # @schema {type: [integer, string]}
  maxUnavailable: 1

networkPolicy:
  # Creates a NetworkPolicy that allows peer traffic within the group. Intended for default-deny namespaces: it also
  # blocks every port of these pods that no policy allows, including your application's ports.
  enabled: false
  # NetworkPolicy peers, such as Prometheus, that may reach the operations port.
  # @schema {items: {type: object}}
  opsFrom: []
  # Allows all traffic to every port except the peer ports of the sidecar and the relay and, if `opsFrom` is set, the
  # operations port. Use it only in namespaces without other restrictions, because it also opens ports that other
  # policies leave blocked.
  openOtherPorts: false

# The workload that this chart runs in a standalone installation.
workload:
  # Creates the workload. If null, the workload is created unless this chart is a dependency or `inject` is true.
  # @schema {type: [boolean, "null"]}
  enabled: null
  # Kind of the workload.
  # @schema {enum: [StatefulSet, Deployment]}
  kind: StatefulSet
  # Full image reference of your application. If empty, an example worker runs from the sidecar image.
  image: ""
  # Pull policy for the application image.
  # @schema {enum: [Always, IfNotPresent, Never]}
  imagePullPolicy: IfNotPresent
  # Overrides the entrypoint of the application image.
  # @schema {items: {type: string}}
  command: []
  # Runs the command only on the leader, so that an unmodified program runs as a singleton. Requires `workload.command`.
  # The probes apply only while the program runs.
  singleton: false
  # Makes every pod of a singleton accept connections for the leader, and creates the Service <name>-relay. `true`
  # relays all TCP ports in `workload.ports`, and a list of port names only those; see docs/guides/high-availability.md.
  # @schema {type: [boolean, array], items: {type: string}}
  relay: false
  # The STOPSIGNAL of a singleton's image, such as SIGQUIT for nginx or SIGINT for PostgreSQL. If it is set, a handover
  # stops the program exactly as a pod deletion does; see docs/reference/tenure-run.md#stop-signal.
  # @schema {type: [string, integer]}
  stopSignal: ""
  # What the hooks in `workload.lifecycle` of a singleton follow. `pod`: the kubelet runs them once in every pod.
  # `program`: they run after each start of the program, and before each planned stop.
  # @schema {enum: [pod, program]}
  hooks: pod
  # Additional options for the tenure-run of a singleton, such as --relay-wait=2m; see docs/reference/tenure-run.md.
  # @schema {items: {type: string}}
  runOptions: []
  # Overrides the arguments of the application image.
  # @schema {items: {type: string}}
  args: []
  # Environment variables for the application or the example worker.
  # @schema {items: {type: object, required: [name], properties: {name: {type: string}, value: {type: string}}}}
  env: []
  # ConfigMaps and Secrets from which to load the application's environment.
  # @schema {items: {type: object}}
  envFrom: []
  # Container ports of the application.
  # @schema {items: {type: object, required: [containerPort]}}
  ports: []
  # Lifecycle hooks of the application container.
  # @schema {additionalProperties: true}
  lifecycle: {}
  # Startup probe of the application. Except for a singleton, probes must not depend on leadership, because a standby
  # pod is as healthy as the leader.
  # @schema {additionalProperties: true}
  startupProbe: {}
  # Liveness probe of the application.
  # @schema {additionalProperties: true}
  livenessProbe: {}
  # Readiness probe of the application.
  # @schema {additionalProperties: true}
  readinessProbe: {}
  # Resource requests and limits of the application.
  # @schema {additionalProperties: true}
  resources: {}
  # Security context of the application container. The default meets the restricted Pod Security Standard. Set to null
  # to remove it.
  # @schema {type: [object, "null"], additionalProperties: true}
  securityContext:
    allowPrivilegeEscalation: false
    readOnlyRootFilesystem: true
    capabilities:
      drop: [ALL]
  # Security context of the pod. Set to null to remove it.
  # @schema {type: [object, "null"], additionalProperties: true}
  podSecurityContext:
    runAsNonRoot: true
    runAsUser: 65532
    runAsGroup: 65532
    fsGroup: 65532
    seccompProfile:
      type: RuntimeDefault
  # Volume mounts of the application container.
  # @schema {items: {type: object, required: [name, mountPath]}}
  volumeMounts: []
  # Pod volumes, in addition to the sidecar's volumes.
  # @schema {items: {type: object, required: [name]}}
  volumes: []
  # Additional pod annotations.
  # @schema {additionalProperties: {type: string}}
  podAnnotations: {}
  # Additional pod labels.
  # @schema {additionalProperties: {type: string}}
  podLabels: {}
  # Mounts a service account token in the application container. The sidecar always has its own token.
  automountServiceAccountToken: false
  # Seconds that a new pod must be ready before a rollout continues, which gives the pod time to become a voter.
  # @schema {minimum: 0, maximum: 3600}
  minReadySeconds: 10
  # Priority class of the pods.
  priorityClassName: ""
  # Node selector of the pods.
  # @schema {additionalProperties: {type: string}}
  nodeSelector: {}
  # Tolerations of the pods.
  # @schema {items: {type: object}}
  tolerations: []
  # Affinity rules of the pods.
  # @schema {additionalProperties: true}
  affinity: {}
  # Topology spread constraints of the pods. If empty, the pods are spread across eligible nodes and zones where
  # possible.
  # @schema {items: {type: object, required: [maxSkew, topologyKey, whenUnsatisfiable]}}
  topologySpreadConstraints: []
  # Policy of the default spread constraint for nodes. DoNotSchedule leaves a pod pending if scheduling it would spread
  # the group unevenly across nodes.
  # @schema {enum: [DoNotSchedule, ScheduleAnyway]}
  whenUnsatisfiable: ScheduleAnyway

jobs:
  # Labels for the pods of the certificate jobs and `helm test`. The default disables Istio injection, because a mesh
  # proxy can prevent a Job from completing.
  # @schema {additionalProperties: {type: string}}
  podLabels:
    sidecar.istio.io/inject: "false"
  # Annotations for the pods of the certificate jobs and `helm test`. The default disables Linkerd injection.
  # @schema {additionalProperties: {type: string}}
  podAnnotations:
    linkerd.io/inject: disabled

tests:
  # Includes a `helm test` pod that checks that the group has a leader.
  enabled: true
  # Seconds that the test waits for a leader.
  # @schema {minimum: 1, maximum: 3600}
  deadlineSeconds: 60

# For use as `condition: tenure.enabled` in a parent chart. This chart ignores the value.
enabled: true

# Prometheus and Grafana integration. Disabled by default, because the monitors and rules require the Prometheus
# Operator's CRDs.
monitoring:
  podMonitor:
    # Creates a PodMonitor for the group's pods.
    enabled: false
    # Namespace of the PodMonitor. Defaults to the release namespace. The monitor always selects pods in the release
    # namespace.
    namespace: ""
    # Labels by which your Prometheus selects monitors, such as `release: prometheus`.
    # @schema {additionalProperties: {type: string}}
    labels: {}
    # Annotations for the PodMonitor.
    # @schema {additionalProperties: {type: string}}
    annotations: {}
    # Scrape interval. The alerts require 30s or less. If empty, the Prometheus default applies.
    # @schema {pattern: "^([0-9]+(ms|s|m))*$"}
    interval: 15s
    # Scrape timeout. If empty, the Prometheus default applies.
    # @schema {pattern: "^([0-9]+(ms|s|m))*$"}
    scrapeTimeout: ""
    # Additional relabelings, applied after the one that adds the `group` label.
    # @schema {items: {type: object}}
    relabelings: []
    # Metric relabelings, which are included unchanged.
    # @schema {items: {type: object}}
    metricRelabelings: []
  serviceMonitor:
    # Creates a ServiceMonitor for the headless Service, as an alternative to the PodMonitor. Enable only one of the
    # two.
    enabled: false
    # Namespace of the ServiceMonitor. Defaults to the release namespace.
    namespace: ""
    # Labels by which your Prometheus selects monitors.
    # @schema {additionalProperties: {type: string}}
    labels: {}
    # Annotations for the ServiceMonitor.
    # @schema {additionalProperties: {type: string}}
    annotations: {}
    # Scrape interval. The alerts require 30s or less. If empty, the Prometheus default applies.
    # @schema {pattern: "^([0-9]+(ms|s|m))*$"}
    interval: 15s
    # Scrape timeout. If empty, the Prometheus default applies.
    # @schema {pattern: "^([0-9]+(ms|s|m))*$"}
    scrapeTimeout: ""
    # Additional relabelings, applied after the one that adds the `group` label.
    # @schema {items: {type: object}}
    relabelings: []
    # Metric relabelings, which are included unchanged.
    # @schema {items: {type: object}}
    metricRelabelings: []
  prometheusRule:
    # Creates a PrometheusRule with recording and alerting rules for this group. The alerts are documented in
    # docs/runbooks.
    enabled: false
    # Namespace of the PrometheusRule. Defaults to the release namespace.
    namespace: ""
    # Labels by which your Prometheus selects rules.
    # @schema {additionalProperties: {type: string}}
    labels: {}
    # Annotations for the PrometheusRule.
    # @schema {additionalProperties: {type: string}}
    annotations: {}
    # URL at which you host docs/runbooks. If set, each alert has a runbook_url annotation under this URL. Otherwise,
    # alerts give only the runbook's path in the repository.
    runbookBaseUrl: ""
    # Labels to add to every alert, such as a team name. They override the rules' own labels.
    # @schema {additionalProperties: {type: string}}
    alertLabels: {}
    # Overrides of `enabled`, `for` and `severity`, keyed by alert name.
    # @schema {additionalProperties: {type: object, additionalProperties: false, properties: {enabled: {type: boolean}, for: {type: string, pattern: "^([0-9]+(ms|s|m|h|d))+$"}, severity: {type: string, minLength: 1}}}}
    alerts: {}
    thresholds:
      # TenureFlapping fires above this number of leadership changes in 15 minutes.
      # @schema {type: [number, string], exclusiveMinimum: 0, pattern: "^([1-9][0-9]*([.][0-9]+)?|0?[.]0*[1-9][0-9]*)$"}
      tenuresIn15m: 6
      # TenureSlowDisk fires when the 99th percentile of disk sync latency exceeds this fraction of the lease duration.
      # @schema {type: [number, string], exclusiveMinimum: 0, maximum: 1, pattern: "^(1([.]0+)?|0?[.]0*[1-9][0-9]*)$"}
      syncLeaseRatio: 0.125
      # TenureEventLoopBlocked fires when the longest event loop delay exceeds this fraction of the lease duration.
      # @schema {type: [number, string], exclusiveMinimum: 0, maximum: 1, pattern: "^(1([.]0+)?|0?[.]0*[1-9][0-9]*)$"}
      eventLoopLeaseRatio: 0.25
      # TenureClockRate fires when a clock's rate error exceeds this fraction of `lease.clockDrift`.
      # @schema {type: [number, string], exclusiveMinimum: 0, maximum: 1, pattern: "^(1([.]0+)?|0?[.]0*[1-9][0-9]*)$"}
      clockBoundRatio: 0.25
      # TenureMachineSuspended fires above this number of seconds of suspension in 15 minutes.
      # @schema {type: [number, string], exclusiveMinimum: 0, pattern: "^([1-9][0-9]*([.][0-9]+)?|0?[.]0*[1-9][0-9]*)$"}
      suspendedSeconds: 1
      # TenureCertificateExpiring fires this number of days before a certificate expires.
      # @schema {type: [number, string], exclusiveMinimum: 0, pattern: "^([1-9][0-9]*([.][0-9]+)?|0?[.]0*[1-9][0-9]*)$"}
      certificateDays: 7
    # Additional rules, which are included unchanged.
    # @schema {items: {type: object, required: [expr]}}
    additionalRules: []
  dashboard:
    # Creates a ConfigMap with a Grafana dashboard. One dashboard covers all groups.
    enabled: false
    # Namespace of the ConfigMap. Defaults to the release namespace.
    namespace: ""
    # Labels by which Grafana's dashboard sidecar selects ConfigMaps.
    # @schema {additionalProperties: {type: string}}
    labels:
      grafana_dashboard: "1"
    # Annotations for the ConfigMap, such as the dashboard's folder.
    # @schema {additionalProperties: {type: string}}
    annotations: {}
