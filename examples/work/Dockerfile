# An image for the three shell scripts, with BusyBox and Redis. Build the sidecar's image first.
FROM redis:8-alpine
# [readme]
COPY --from=tenure:0.11.0 /app/dist/tenure-run /usr/local/bin/
# [/readme]
COPY --chmod=755 consumer.sh schedule.sh standby.sh /app/
