{{/*
The metadata of the objects that survive an uninstall and pruning: the policies for labeled pods, and what they require.
Without them, a singleton's next pod would run a second copy. The API server also stops watching PodTemplates when their
last policy is deleted, and does not resume until it restarts, so that a reinstallation would inject stale templates.
*/}}
{{- define "tenure-inject.kept" -}}
labels:
  app.kubernetes.io/name: tenure-inject
annotations:
  helm.sh/resource-policy: keep
  argocd.argoproj.io/sync-options: Prune=false
  argocd.argoproj.io/compare-options: IgnoreExtraneous
  kustomize.toolkit.fluxcd.io/prune: disabled
{{- end -}}
