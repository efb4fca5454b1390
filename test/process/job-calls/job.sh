#!/bin/sh
# The job of table.ts. Its arguments are the columns "job" and "input". It starts no process that could outlive it.
read -r earlier <starts
attempt=$((earlier + 1))
echo "$attempt" >starts

note() {
  read -r seconds _ </proc/uptime
  echo "job: $1 at $seconds"
}

note started
case $2 in
  file | data | slow)
    # Like most filters, the job succeeds without doing any work if its input is empty.
    read -r _ || exit 0
    ;;
esac

# The first attempt lasts until the test writes to this FIFO, which it never does for a job that hangs.
if [ "$attempt" = 1 ] || [ "$1" = hangs ]; then read -r _ <proceed; fi

case $1:$attempt in
  fails:* | fails-1:1 | fails-2:[12])
    note failed
    exit 3
    ;;
esac
note completed
