#!/usr/bin/env bash
# A worker in shell, with curl and nothing else: it does one step of work at a time, and only while its pod holds the
# lock.
#
# The rule: ask, note the instant *before* asking, and act only until that instant + remainingMs. Whatever is not a
# clear "yes" means "not the leader". The token goes with every write, and the resource refuses an older one.
#
# Of the processes of a pod, one has the lock. So each question has the name of this one. It comes before the last
# deadline, because curl keeps no connection: later, this process would be taken for gone.
#
# Needs bash, curl and Linux (/proc). TENURE_URL: the lock API. STORE_URL: what the work writes to.
set -u
tenure=${TENURE_URL:-http://127.0.0.1:4040}
tenure=${tenure%/}
store=${STORE_URL:-http://127.0.0.1:8080/}
read -r random </proc/sys/kernel/random/uuid
client=worker-$$-${random//-/}

# Sets `now`, in ms. The clock of /proc/uptime cannot be set and goes on while the machine sleeps; it has steps of
# 10 ms, hence the 10 below. It is not the clock of deadlineMonotonicNs: only differences of it mean anything here.
read_clock() {
  local uptime
  read -r uptime _ </proc/uptime
  now=$((10#${uptime/./}0))
}

# Prints the answer, or what is wrong. The way to the own pod leads through no proxy.
ask() {
  curl --silent --show-error --noproxy '*' --max-time 1 "$tenure/leader?client=$client" 2>&1
}

# One step of work; the request is given up after `left` ms. For another command: timeout "$seconds" command …
step() {
  local token=$1 left=$2 text=$3 seconds
  printf -v seconds '%d.%03d' $((left / 1000)) $((left % 1000))
  curl --silent --fail --max-time "$seconds" --request PUT --header "Fencing-Token: $token" --data "$text" "$store"
}

# Without a token, it would give back that of another process.
resign() {
  [[ $token ]] || return 0
  curl --silent --output /dev/null --noproxy '*' --max-time 5 --header 'Content-Type: application/json' \
    --data "{\"token\":$token}" "$tenure/resign${1:-}"
}

# Says for whom it waits, and when there has been no clear answer for 3 s.
waits_for=
say_at=0
report() {
  if [[ $answer =~ \"reason\":\"other-process\".*\"client\":\"([^\"]+) && ${BASH_REMATCH[1]} != "$waits_for" ]]; then
    waits_for=${BASH_REMATCH[1]}
    echo "waits for another process of this pod, which has the lock: $waits_for" >&2
  fi
  ((say_at == 0)) && say_at=$((asked + 3000))
  if [[ $answer == *'"index":'* ]]; then
    say_at=0
  elif ((now >= say_at)); then
    say_at=$((now + 60000))
    echo "no clear answer from the sidecar at $tenure: $answer. Trying again; TENURE_URL sets the address" >&2
  fi
}

stopping=no
trap 'stopping=yes' TERM INT # bash runs it once the step that is under way has ended
steps=0

# [readme]
token=
failures=0
holds='"isLeader":true.*"self":"([^"]+)".*"token":([0-9]+).*"remainingMs":([0-9]+)'
while [[ $stopping == no ]]; do
  read_clock
  asked=$now
  if answer=$(ask) && [[ $answer =~ $holds ]]; then
    token=${BASH_REMATCH[2]}
    deadline=$((asked + BASH_REMATCH[3] - 10))
    read_clock
    # The second half of the time is for the next question, which has to come before the deadline.
    left=$(((deadline - now) / 2))
    if ((left <= 0)); then
      : # too little time remains for a step
    elif step "$token" "$left" "${BASH_REMATCH[1]} step $((++steps))"; then
      failures=0
    elif ((++failures % 3 == 0)); then
      resign '?failed=true' # lets a healthy pod take over
      sleep 2
    fi
  elif [[ $answer == *'"reason":"draining"'* ]]; then
    resign # no step is under way here, so this is true: "I have stopped"
  fi
  report
  sleep 0.1
done
resign
# [/readme]
