# Configure each group through the values of its own tenure release.

# Service accounts of the cluster's aggregated API servers, each as NAMESPACE/ACCOUNT. They may list and watch all
# PodTemplates, without which such a server can become unready; see docs/install/admission-policy.md.
extensionServers: []
