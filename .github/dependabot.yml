# Proposes monthly updates of what the project builds and ships with. The client libraries are left out, because their
# manifests set the versions that users need. Update scripts/tools.ts and .github/scripts/requirements.txt by hand.
version: 2
updates:
  - package-ecosystem: npm
    directory: /
    schedule: { interval: monthly }
    cooldown: { default-days: 7 }
    # Keeps an exact version exact.
    versioning-strategy: increase
    groups:
      production:
        dependency-type: production
        update-types: [minor, patch]
        # Reviewed on its own, because the sidecar imports one of its internal files.
        exclude-patterns: ["@kubernetes/client-node"]
      development: { dependency-type: development, update-types: [minor, patch] }
    ignore:
      # This follows the Node.js version of the image.
      - { dependency-name: "@types/node", update-types: ["version-update:semver-major"] }
  - package-ecosystem: github-actions
    directory: /
    schedule: { interval: monthly }
    cooldown: { default-days: 7 }
    groups:
      actions: { patterns: ["*"] }
