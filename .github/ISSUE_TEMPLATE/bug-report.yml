name: Bug report
description: Report a problem, such as a group without a leader, a pod that does not join, or an unclear error message
body:
  - type: markdown
    attributes:
      value: |
        If two processes held the same lock at the same time, or a lock issued the same fencing token twice, that is a security vulnerability. Please [report it privately](../security/advisories/new).
  - type: textarea
    id: happened
    attributes:
      label: What happened, and what did you expect?
      description: Include the time of the problem, if known, and any preceding changes such as a rollout, scaling or a node drain.
    validations: { required: true }
  - type: textarea
    id: status
    attributes:
      label: Sidecar status
      description: Paste the output of `kubectl exec POD -c tenure -- tenure status`. If pods disagree, include two of them.
      render: text
    validations: { required: true }
  - type: textarea
    id: logs
    attributes:
      label: Sidecar logs
      description: "Paste the output of `kubectl logs --prefix --timestamps --tail=200 -l tenure/group=GROUP -c tenure`. If a container restarted, also run it with `--previous`. The logs contain pod names and addresses, but no secrets."
      render: text
  - type: textarea
    id: settings
    attributes:
      label: Configuration
      description: Paste the output of `helm get values RELEASE`, or the `env` section of the sidecar container.
      render: yaml
  - type: input
    id: versions
    attributes:
      label: Versions
      description: Give the tenure version, and the Kubernetes version and provider.
      placeholder: tenure 0.21.0, Kubernetes 1.34 on EKS
    validations: { required: true }
