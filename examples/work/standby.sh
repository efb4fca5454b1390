#!/bin/sh
# Runs Redis in every pod, as the primary in the leader and as a replica elsewhere: standby.sh [REDIS_OPTION]...
# Needs tenure-run and Redis 7, and runs on BusyBox. It must be PID 1, so that Redis ends when the script exits.
primary=${PRIMARY_HOST:-app-leader} # the leader Service
redis() { timeout 5 redis-cli -e "$@"; }
reports() { field=$1 && shift && redis "$@" info replication 2>/dev/null | grep -q "^$field"; }
# Closing the clients' connections makes them reconnect through the Service.
demote() { redis replicaof "$primary" 6379 && redis client kill type normal; }

# tenure-run starts this part in the leader, and keeps the lock until it has exited.
if [ "$1" = --lead ]; then
  trap 'demote; exit $?' TERM
  redis replicaof no one && while redis ping >/dev/null; do sleep 1 & wait $!; done
  demote
  exit 1
fi

runner=
trap 'exit 1' USR1 # Redis has exited
trap '[ "$runner" ] && kill "$runner" && wait "$runner"; exit 0' TERM
{
  # The timeout makes a replica leave a primary that has vanished.
  redis-server --replicaof "$primary" 6379 --repl-timeout 5 --repl-ping-replica-period 1 "$@"
  kill -USR1 $$
} &

while :; do
  # An empty primary would erase its replicas, so copy the data first, unless there has been no primary for 30 s.
  misses=0
  until sleep 1; reports master_link_status:up || [ "$misses" -ge 30 ]; do
    if reports role:master -h "$primary"; then misses=0; else misses=$((misses + 1)); fi
  done
  tenure-run --then exit --stop-signal SIGTERM -- "$0" --lead &
  runner=$!
  wait "$runner"
  runner=
  # After a freeze, or if tenure-run was killed, the trap of --lead has not run.
  reports role:slave || demote || exit
done
