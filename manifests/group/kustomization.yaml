# Adds the sidecar to every workload with the label tenure/member=true, and creates the group's supporting objects.
#
#   components: [../group]
#
# The kustomization must contain one TenureGroup, which names the group and its service accounts; see ../README.md. It
# is only input for the components, and is not part of the output. In this directory, `app` is a placeholder for the
# group's name.
#
# Apply any namePrefix or nameSuffix in a base of the kustomization that uses this component. If the Service is renamed
# afterwards, its name no longer matches TENURE_SERVICE.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
  - service.yaml
  - rights.yaml
  - poddisruptionbudget.yaml
patches:
  # The TenureGroup receives a pod template too, from which the CronJobs are filled in.
  - target: { kind: TenureGroup }
    patch: |-
      kind: TenureGroup
      metadata:
        name: app
        labels: { tenure/member: "true" }
        annotations: { config.kubernetes.io/local-config: "true" }
  - path: patch.yaml
    target: { kind: Deployment|StatefulSet|DaemonSet|ReplicaSet|Job|TenureGroup, labelSelector: tenure/member=true }
  - path: cronjob.yaml
    target: { kind: CronJob, labelSelector: tenure/member=true }
replacements:
  - source: { kind: TenureGroup, fieldPath: subjects }
    targets:
      - select: { kind: RoleBinding, name: app-peers }
        fieldPaths: [subjects]
  - source: { kind: TenureGroup, fieldPath: metadata.name }
    targets:
      - select: { labelSelector: tenure/member=true }
        reject: [{ kind: CronJob }]
        fieldPaths:
          - spec.template.metadata.labels.tenure/group
          - spec.template.spec.initContainers.[name=tenure].env.[name=TENURE_GROUP].value
      - select: { labelSelector: tenure/member=true }
        reject: [{ kind: CronJob }]
        fieldPaths:
          - spec.template.spec.initContainers.[name=tenure].env.[name=TENURE_SERVICE].value
          - spec.template.spec.volumes.[name=tenure-tls].secret.secretName
        options: { delimiter: "-", index: 0 }
      - select: { kind: CronJob, labelSelector: tenure/member=true }
        fieldPaths: [spec.jobTemplate.spec.template.metadata.labels.tenure/group]
      - select: { kind: Service, name: app-peers }
        fieldPaths: [spec.selector.tenure/group]
      - select: { kind: PodDisruptionBudget, name: app-peers }
        fieldPaths: [spec.selector.matchLabels.tenure/group]
      - select: { kind: Role, name: app-peers }
        fieldPaths: [rules.0.resourceNames.0]
        options: { delimiter: "-", index: 0 }
      - select: { kind: RoleBinding, name: app-peers }
        fieldPaths: [roleRef.name]
        options: { delimiter: "-", index: 0 }
      # The removal command selects this label.
      - select: { name: app-peers }
        fieldPaths: [metadata.labels.tenure/group]
      # Replace names last, because the other replacements select objects by their original names.
      - select: { name: app-peers }
        fieldPaths: [metadata.name]
        options: { delimiter: "-", index: 0 }
  - source: { kind: TenureGroup, fieldPath: "spec.template.spec.initContainers.[name=tenure]" }
    targets:
      - select: { kind: CronJob, labelSelector: tenure/member=true }
        fieldPaths: ["spec.jobTemplate.spec.template.spec.initContainers.[name=tenure]"]
  - source: { kind: TenureGroup, fieldPath: "spec.template.spec.volumes.[name=tenure-data]" }
    targets:
      - select: { kind: CronJob, labelSelector: tenure/member=true }
        fieldPaths: ["spec.jobTemplate.spec.template.spec.volumes.[name=tenure-data]"]
  - source: { kind: TenureGroup, fieldPath: "spec.template.spec.volumes.[name=tenure-token]" }
    targets:
      - select: { kind: CronJob, labelSelector: tenure/member=true }
        fieldPaths: ["spec.jobTemplate.spec.template.spec.volumes.[name=tenure-token]"]
  - source: { kind: TenureGroup, fieldPath: "spec.template.spec.volumes.[name=tenure-tls]" }
    targets:
      - select: { kind: CronJob, labelSelector: tenure/member=true }
        fieldPaths: ["spec.jobTemplate.spec.template.spec.volumes.[name=tenure-tls]"]
