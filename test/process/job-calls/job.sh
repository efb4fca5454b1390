#!/bin/sh
# The job of table.ts. Its arguments are the columns "job" and "input". Only the reader of a stream can outlive it.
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
  # One read takes all that is queued.
  large) dd bs=64k count=1 >>items 2>/dev/null ;;
  # timeout moves the reader into another process group.
  stream) timeout 10m cat >>items ;;
esac

# The first attempt lasts until the test writes to this FIFO, which it never does for a job that hangs.
if [ "$attempt" = 1 ] || [ "$1" = hangs ]; then read -r _ <proceed; fi
if [ "$2" = shared ]; then cat >>items; fi

case $1:$attempt in
  fails:* | fails-1:1 | fails-2:[12] | timeout:1)
    note failed
    exit 3
    ;;
  timeout:2) sleep 5 ;;
esac

# The outage begins when the first attempt has done its work.
if [ -e outage ]; then
  read -r length <outage
  read -r now _ </proc/uptime
  [ "$attempt" = 1 ] && echo $((${now%.*} + length)) >recovery
  read -r end <recovery
  if [ "${now%.*}" -lt "$end" ]; then
    note failed
    exit 3
  fi
fi
note completed
