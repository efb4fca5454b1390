# The facts of surface.json that no longer hold. Each break has its upgrade step in a changelog.
# An entry has the keys facts, which is a regular expression, and reason.
