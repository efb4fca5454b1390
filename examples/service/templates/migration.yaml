{{- define "shop.migration" }}
# The lock keeps two migrations apart. The old web server, worker and jobs keep running, so the schema must suit them too.
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ .Release.Name }}-migration
  annotations: { helm.sh/hook: "pre-install,pre-upgrade" }
spec:
  backoffLimit: 1
  template:
    spec:
      # A hook needs an account that exists before the rest of the release.
      serviceAccountName: {{ include "tenure.serviceAccountName" (list . "migration") }}
      imagePullSecrets: {{ toJson .Values.imagePullSecrets }}
      restartPolicy: Never
      containers:
        - name: migration
          image: {{ .Values.image }}
          command: [/opt/tenure/tenure-run, --lock=migration, --, /app/migrate]
          envFrom: [{ secretRef: { name: {{ .Values.secret }} } }]
          resources: {{ toJson .Values.resources }}
{{- end }}
{{ include "tenure.addSidecar" (list . (include "shop.migration" .) "") }}
