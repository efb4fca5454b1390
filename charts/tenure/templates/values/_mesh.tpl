{{/*
Service meshes; see docs/install/certificates.md. The chart cannot see whether a mesh injects its proxy, or which version,
so it infers the mesh from the values and only warns.
*/}}

{{/*
A sidecar that runs as a proxy's user bypasses the mesh on the way out, so a peer's proxy would reject its connections.
This is the name of the annotation that excludes inbound ports from that mesh, or nothing for any other user.
*/}}
{{- define "tenure.meshExclusion" -}}
{{- $annotations := dict "1337" "traffic.sidecar.istio.io/excludeInboundPorts" "2102" "config.linkerd.io/skip-inbound-ports" -}}
{{- get $annotations (toString .Values.sidecar.securityContext.runAsUser) -}}
{{- end -}}

{{/*
Pod metadata that keeps a mesh's proxy out of the witnesses, or nothing. The egress policy would cut that proxy off from
its control plane, and a witness that bypasses the mesh does not need it.
*/}}
{{- define "tenure.witnessMeshOptOut" -}}
{{- if and .Values.networkPolicy.egress.enabled (include "tenure.meshExclusion" .) -}}
labels: { sidecar.istio.io/inject: "false" }
annotations: { linkerd.io/inject: disabled }
{{- end -}}
{{- end -}}

{{/* The warnings about this chart's own workload, each after a blank line. */}}
{{- define "tenure.meshWarnings" -}}
{{- $annotations := .Values.workload.podAnnotations -}}
{{- $metadata := merge dict .Values.workload.podLabels .Values.commonLabels $annotations -}}
{{- $exclusion := include "tenure.meshExclusion" . -}}
{{- $injection := get $metadata "sidecar.istio.io/inject" -}}
{{- $nativeProxy := get $annotations "sidecar.istio.io/nativeSidecar" -}}
{{- $usesIstio := and (ne $injection "false") (or $injection $nativeProxy (contains "istio" $exclusion)) -}}
{{- $rewritesProbes := ne (get $annotations "sidecar.istio.io/rewriteAppHTTPProbers") "false" -}}
{{- if and $usesIstio $rewritesProbes .Values.sidecar.native (ne $nativeProxy "true") }}

Warning: the pods stay in Init if Istio runs its proxy as a regular container, as it does by default before Istio 1.27 or
Kubernetes 1.33. Add the pod annotation sidecar.istio.io/nativeSidecar: "true", or before Istio 1.24, set sidecar.native=false.
{{- end }}
{{- $excluded := get $annotations $exclusion | nospace | splitList "," }}
{{- $ports := .Values.sidecar.ports }}
{{- if and $exclusion (not (has (toString $ports.peer) $excluded)) }}

Warning: the sidecars run as the user of a mesh's proxy, so a mesh that requires mutual TLS rejects their connections.
Add {{ $ports.peer }},{{ $ports.ops }} to the pod annotation {{ $exclusion }}.
{{- else if and $exclusion (not (has (toString $ports.ops) $excluded)) }}

Warning: a mesh that requires mutual TLS rejects `helm test`, and scrapes from outside the mesh.
Add {{ $ports.ops }} to the pod annotation {{ $exclusion }}.
{{- end }}
{{- end -}}
