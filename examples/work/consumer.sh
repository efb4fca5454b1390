#!/bin/sh
# Passes each message of the Redis list "inbox" to a command's standard input, in order. Needs redis-cli 7 or later.
# The script knows nothing about tenure: tenure-run --stop-signal SIGTERM -- consumer.sh COMMAND [ARGUMENT]...
redis() { redis-cli -e -u "${QUEUE_URL:-redis://redis:6379}" "$@"; }

# A shell variable would drop NUL bytes and trailing newlines, so the message is kept in a file.
message=$(mktemp) || exit
trap 'rm -f "$message"' EXIT
stopping=
trap 'stopping=yes' TERM # lets the current message finish

# Exiting after any failure lets another pod take over. A message that always fails therefore blocks the queue, so
# the command should set an invalid message aside and exit with 0.
until [ "$stopping" ]; do
  length=$(redis llen inbox) || exit
  if [ "$length" = 0 ]; then
    sleep 1
    continue
  fi
  redis --raw -D '' lindex inbox 0 >"$message" || exit # -D '' appends no newline
  "$@" <"$message" || exit
  # Removing the message last means that a crash repeats the message instead of losing it.
  redis -x lrem inbox 1 <"$message" >/dev/null || exit
done
