# Obtains the peer certificates from cert-manager, using a dedicated CA. List this component after the group component.
# The TenureGroup must have a namespace, because it is part of the certificate's DNS names.
#
#   components: [../group, ../group-cert-manager]
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
  - certificates.yaml
# Every target has a name, because the application may have certificates and issuers of its own. The names are spelled
# out, because older versions of Kustomize, such as the one in kubectl, silently match nothing with a pattern.
replacements:
  # Copy the Service name and the namespace into the certificate's DNS names.
  - source:
      kind: TenureGroup
      fieldPath: spec.template.spec.initContainers.[name=tenure].env.[name=TENURE_SERVICE].value
      options: { delimiter: ".", index: 0 }
    targets:
      - select: { kind: Certificate, name: app-peers }
        fieldPaths: [spec.dnsNames.0]
        options: { delimiter: ".", index: 0 }
      - select: { kind: Certificate, name: app-peers }
        fieldPaths: [spec.dnsNames.1]
        options: { delimiter: ".", index: 1 }
  - source: { kind: TenureGroup, fieldPath: metadata.namespace }
    targets:
      - select: { kind: Certificate, name: app-peers }
        fieldPaths: [spec.dnsNames.0]
        options: { delimiter: ".", index: 1 }
      - select: { kind: Certificate, name: app-peers }
        fieldPaths: [spec.dnsNames.1]
        options: { delimiter: ".", index: 2 }
      - select: { group: cert-manager.io, name: app-peers-root }
        fieldPaths: [metadata.namespace]
        options: { create: true }
      - select: { group: cert-manager.io, name: app-peers-issuer }
        fieldPaths: [metadata.namespace]
        options: { create: true }
      - select: { group: cert-manager.io, name: app-peers }
        fieldPaths: [metadata.namespace]
        options: { create: true }
  - source: { kind: TenureGroup, fieldPath: metadata.name }
    targets:
      - select: { kind: Issuer, name: app-peers }
        fieldPaths: [spec.ca.secretName]
        options: { delimiter: "-", index: 0 }
      - select: { kind: Certificate, name: app-peers-issuer }
        fieldPaths: [spec.secretName, spec.issuerRef.name]
        options: { delimiter: "-", index: 0 }
      - select: { kind: Certificate, name: app-peers }
        fieldPaths: [spec.secretName, spec.issuerRef.name]
        options: { delimiter: "-", index: 0 }
      - select: { group: cert-manager.io, name: app-peers-root }
        fieldPaths: [metadata.labels.tenure/group]
      - select: { group: cert-manager.io, name: app-peers-issuer }
        fieldPaths: [metadata.labels.tenure/group]
      - select: { group: cert-manager.io, name: app-peers }
        fieldPaths: [metadata.labels.tenure/group]
      # Replace names last, because the other replacements select objects by their original names.
      - select: { group: cert-manager.io, name: app-peers-root }
        fieldPaths: [metadata.name]
        options: { delimiter: "-", index: 0 }
      - select: { group: cert-manager.io, name: app-peers-issuer }
        fieldPaths: [metadata.name]
        options: { delimiter: "-", index: 0 }
      - select: { group: cert-manager.io, name: app-peers }
        fieldPaths: [metadata.name]
        options: { delimiter: "-", index: 0 }
