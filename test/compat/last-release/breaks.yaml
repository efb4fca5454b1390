# The facts of surface.json that no longer hold. Each break has its upgrade step in a changelog.
# An entry has the keys facts, which is a regular expression, and reason.
- facts: ^setting TENURE_DRAIN_TIMEOUT by default
  reason: Without the variable, a holder that keeps extending its deadline now gets 30 s in a planned handover.
