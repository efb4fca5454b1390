{{- /*
A group's release contains a PodTemplate, and a Role that refers to it. The built-in `admin` role has no access to
PodTemplates, so without this aggregated role only a cluster administrator could create a group. A PodTemplate affects
only the pods of its own namespace, which a namespace administrator already controls.
*/ -}}
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: tenure-inject-admin
  labels:
    rbac.authorization.k8s.io/aggregate-to-admin: "true"
rules:
  - { apiGroups: [""], resources: [podtemplates], verbs: [get, list, watch, create, update, patch, delete] }
