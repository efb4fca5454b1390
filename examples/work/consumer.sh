#!/bin/sh
# Passes each message of the Redis list "inbox" to a command, in order. Needs redis-cli, and runs on BusyBox.
# The script knows nothing about tenure: tenure-run --stop-signal SIGTERM -- consumer.sh COMMAND [ARGUMENT]...
redis() { redis-cli -e -u "${QUEUE_URL:-redis://redis:6379}" "$@"; }
stopping=
trap 'stopping=yes' TERM # lets the current message finish

# Exiting after any failure lets another pod take over.
until [ "$stopping" ]; do
  message=$(redis lindex inbox 0) || exit
  if [ "$message" ]; then
    "$@" "$message" || exit
    # Removing the message last means that a crash repeats the message instead of losing it.
    redis lrem inbox 1 "$message" >/dev/null || exit
  else
    sleep 1
  fi
done
