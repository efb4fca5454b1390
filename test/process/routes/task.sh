#!/bin/sh
# One task, which records its progress in the file "journal": task.sh STEPS [TASK]
# A step takes 0.25 s. Without an argument or a due time, the task is the first one that has not been completed.
steps=$1 task=${2:-${DUE:-$(grep -c ' done$' journal)}}
record() { read -r uptime _ </proc/uptime && echo "$uptime $POD $TENURE_TOKEN $task $1" >>journal; }

# The test requests these faults from whichever pod starts the next task.
[ -e break ] && mv break "broken-$POD"
[ -e "broken-$POD" ] && record failed && exit 1
[ -s failures ] && sed -i 1d failures && record failed && exit 1
[ -e write ] && ! ./write && record failed && exit 1
[ -e hang ] && rm hang && steps=1000 && record hung

record began
while [ $((steps -= 1)) -ge 0 ]; do
  sleep 0.25
  record stepped
done
record 'done'
