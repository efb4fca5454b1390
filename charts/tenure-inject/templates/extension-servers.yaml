{{- /*
An aggregated API server loads every mutating policy of the cluster, and is unready until it can watch the kind of the
policy's parameters. Helm creates these objects before the policy.
*/ -}}
{{- with .Values.extensionServers -}}
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: tenure-inject-extension-servers
  {{- include "tenure-inject.kept" . | nindent 2 }}
rules:
  - { apiGroups: [""], resources: [podtemplates], verbs: [list, watch] }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: tenure-inject-extension-servers
  {{- include "tenure-inject.kept" . | nindent 2 }}
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: tenure-inject-extension-servers }
subjects:
  {{- if not (kindIs "slice" .) }}
  {{- fail "extensionServers must be a list, as in --set 'extensionServers={NAMESPACE/ACCOUNT}'" }}
  {{- end }}
  {{- range . }}
  {{- if not (regexMatch "^[a-z0-9-]+/[a-z0-9.-]+$" (toString .)) }}
  {{- fail (printf "extensionServers contains %q: expected a service account as NAMESPACE/ACCOUNT" (toString .)) }}
  {{- end }}
  - { kind: ServiceAccount, namespace: {{ splitList "/" . | first | quote }}, name: {{ splitList "/" . | last | quote }} }
  {{- end }}
{{- end }}
