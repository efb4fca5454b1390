#!/bin/sh
# Replace this with your job. It must be safe to start again after a failure. Send TENURE_TOKEN with every write.
# A later attempt can start on the next day, so the date comes from the due time. Without tenure, there is none.
day=$(date -d "@${TENURE_DUE:-$(date +%s)}" +%F)
echo "writing the report for $day with token $TENURE_TOKEN, in attempt ${TENURE_ATTEMPT:-1}"
sleep 5
echo "wrote the report"
