#!/usr/bin/env bash
# Runs a short command repeatedly while this process is the leader: poller.sh COMMAND [ARGUMENT]...
# Needs Linux, curl, jq and GNU timeout.

# [readme]
url="${TENURE_URL:-http://127.0.0.1:4040}/leader?client=$(cat /proc/sys/kernel/random/uuid)"
now_ms() { read -r uptime _ </proc/uptime && echo $((10#${uptime/./}0)); }
trap exit TERM

while sleep 0.1; do
  sent=$(now_ms)
  read -r is_leader token remaining < <(
    curl -sS --noproxy '*' --max-time 1 "$url" | jq -r '"\(.isLeader) \(.token) \(.remainingMs)"')
  [[ $is_leader == true ]] || continue
  left=$((sent + remaining - $(now_ms) - 200)) # leaves 200 ms for the next poll
  if ((left > 0)); then
    TENURE_TOKEN=$token timeout --signal=KILL "${left}e-3" "$@"
  fi
done
# [/readme]
