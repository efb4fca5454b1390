#!/bin/sh
# Replace this with your job. It must be safe to start again after a failure. Send TENURE_TOKEN with every write.
echo "writing the report for $(date +%F) with token $TENURE_TOKEN"
sleep 5
echo "wrote the report"
