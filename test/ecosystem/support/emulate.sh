#!/bin/sh
# `emulate.sh QEMU COMMAND…` runs a command whose processes may be programs for arm64. It registers the emulator only in
# namespaces of its own, which needs Linux 6.7.
export QEMU_LD_PREFIX=/usr/aarch64-linux-gnu
# shellcheck disable=SC2016
exec unshare --user --map-root-user --mount sh -ec '
  mount -t binfmt_misc none /proc/sys/fs/binfmt_misc
  printf %s ":arm64:M:18:\xb7\x00::$0:F" >/proc/sys/fs/binfmt_misc/register
  exec "$@"' "$@"
