# The facts of surface.json that no longer hold. Each break has its upgrade step in a changelog.
- facts: "^log event settingIgnored: gone"
  reason: It was logged only for settings that have been removed.
- facts: ^(?:POST /(?:init|rescue)|error (?:init|rescue)_refused)\b
  reason: They were deprecated, and always refused.
- facts: "may be old-version: gone$"
  reason: It was sent only beside a version that is now refused.
- facts: ^chart value (?:sidecar\.gate|storage|tls\.chart|tls\.mode takes auto|workload\.serviceAccountName)\b
  reason: values.yaml did not list them.
- facts: "^manifests sidecar: gone$"
  reason: The component `workload` replaces it.
- facts: ^Java client Fence\.join\b
  reason: SpringFence replaces it without following Hibernate's internals.
- facts: "^chart value lease\\.duration by default: 2s, now $"
  reason: It is now 5s for a singleton, and still 2s otherwise.
