# The pod loses and regains the lock between two responses. Another pod may have held it in between, so the function
# must return, and is called again with the new token.
- { sidecar: holds, token: 7 }
- { program: runs }
- { seen: held, token: 7 }
- { sidecar: holds, token: 9 }
- { seen: lost }
- { program: steps }
- { seen: no step }
- { program: returns }
- { seen: held, token: 9 }
