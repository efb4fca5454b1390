apiVersion: cert-manager.io/v1
kind: Issuer
metadata:
  name: app-peers-root
  labels: { tenure/group: app }
spec:
  selfSigned: {}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: app-peers-issuer
  labels: { tenure/group: app }
spec:
  isCA: true
  commonName: tenure peers CA
  secretName: app-peers-issuer
  duration: 87600h
  renewBefore: 8760h
  privateKey: { algorithm: ECDSA, size: 256, rotationPolicy: Never }
  usages: [cert sign, crl sign]
  issuerRef: { name: app-peers-root, kind: Issuer, group: cert-manager.io }
---
apiVersion: cert-manager.io/v1
kind: Issuer
metadata:
  name: app-peers
  labels: { tenure/group: app }
spec:
  ca: { secretName: app-peers-issuer }
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: app-peers
  labels: { tenure/group: app }
spec:
  secretName: app-peers-tls
  # Flagger would give the serving pods a copy of the Secret, which misses a renewal.
  secretTemplate:
    annotations: { flagger.app/config-tracking: disabled }
  duration: 2160h
  renewBefore: 720h
  dnsNames:
    - "app-peers.default.svc.cluster.local"
    - "*.app-peers.default.svc.cluster.local"
  usages: [digital signature, server auth, client auth]
  privateKey: { algorithm: ECDSA, size: 256, rotationPolicy: Always }
  issuerRef: { name: app-peers, kind: Issuer, group: cert-manager.io }
