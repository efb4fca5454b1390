# The facts of surface.json that no longer hold. Each break has its upgrade step in a changelog.
# An entry has the keys facts, which is a regular expression, and reason.
- facts: "^GET /schedule 409 "
  reason: In a pod outside a full group, a schedule waits instead of failing.
- facts: "^chart value verifyRollouts by default"
  reason: A singleton verifies its rollouts, so that a release that cannot start does not replace its pods.
- facts: "^rule group:tenure_job_unnamed_failures:max1h"
  reason: Only sidecars of 0.18.0 needed this recording rule.
