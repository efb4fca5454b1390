#!/bin/sh
# One fenced write to the PostgreSQL server that the PG variables name. poller.sh and tenure-run both set TENURE_TOKEN.

# [readme]
psql --quiet --output=/dev/null --command="
  BEGIN;
  SELECT tenure_fence('${FENCE_SCOPE:-demo}', '', $TENURE_TOKEN);
  INSERT INTO work (token) VALUES ($TENURE_TOKEN);
  COMMIT;"
# [/readme]
