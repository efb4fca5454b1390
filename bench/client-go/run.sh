#!/usr/bin/env bash
# Compares tenure with client-go's leader election on a new test cluster. The arguments select rows; see main.ts.
# Needs root, Go, `npm run tools -- helm` and `npm run build`.
set -euo pipefail
[[ -d /sys/fs/cgroup/memory ]] || { echo "this benchmark requires cgroup v1, whose files it reads" >&2; exit 1; }
here=$(cd "$(dirname "$0")" && pwd)
project=$here/../..
machine=$project/test/cluster/machine
work=$(mktemp -d)
trap 'rm -r "$work"' EXIT

CGO_ENABLED=0 go -C "$here/worker" build -buildvcs=false -trimpath -ldflags='-s -w' -o "$work/worker" .
"$machine/image.sh" worker:1 "$work/worker" >"$work/worker.tar"

trap '"$machine/cluster" down; rm -r "$work"' EXIT
"$machine/cluster" up
"$machine/dockerfile.sh" tenure:test "$work/sidecar.tar"
"$machine/cluster" load-image "$work/sidecar.tar" "$work/worker.tar"
"$machine/cluster" exec node "$here/main.ts" "$@"
