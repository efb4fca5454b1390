{{- define "tenure-inject.noCommand" -}}
tenure/singleton is set, but the program's container has no command, and an admission policy cannot read the image's.
Set the pod annotation tenure/command, for example to "redis-server --port 6379".
Use the Entrypoint that `docker inspect` prints, followed by the Cmd unless the container sets args.
{{- end -}}

{{- define "tenure-inject.invalidCommand" -}}
The annotation tenure/command is invalid: expected a command line with balanced quotes, such as nginx -g "daemon off;",
or a JSON array of strings, such as ["nginx", "-g", "daemon off;"].
{{- end -}}
