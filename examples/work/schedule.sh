#!/bin/sh
# Runs a command in one pod, once in each period: schedule.sh NAME SECONDS COMMAND [ARGUMENT]...
# The command receives the start of its period in DUE, as Unix time. Needs tenure-run, and runs on BusyBox.
name=$1 period=$2
shift 2
# Four attempts in each period make up for a run that failed, or that could not start.
interval=$(((period + 3) / 4))
pause() { sleep "$1" & wait $!; } # unlike a plain sleep, does not delay the trap
trap 'exit 0' TERM                # lets the current run finish

while :; do
  due=$(($(date +%s) / period * period))
  # After a failure, this pod leaves the next attempt to the others.
  DUE=$due tenure-run --lock "$name" --try --due "@$due" --retry-failed -- "$@" || pause "$interval"
  pause $((interval - $(date +%s) % period % interval))
done
