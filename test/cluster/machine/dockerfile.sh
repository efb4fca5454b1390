#!/usr/bin/env bash
# Builds the project's Dockerfile with buildah, and writes the image to a tar file that containerd can load:
# `dockerfile.sh NAME FILE`. Needs root, buildah, busybox-static, Go and npm, but no container engine or image registry.
#
# The three base images are stand-ins that are assembled from this machine's Node.js, npm and Go. Like the real one, the
# runtime image has Debian's CA bundle and no shell, and does not have Node.js on its PATH.
#
# The last few images are cached by their inputs, so that the cluster tests and the release rehearsal share one build.
set -euo pipefail
name=$1 file=$2
project=$(cd "$(dirname "${BASH_SOURCE[0]}")/../../.." && pwd)
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
path=/usr/local/go/bin:/usr/local/bin:/usr/bin:/bin
certificates=/etc/ssl/certs/ca-certificates.crt

images=${XDG_CACHE_HOME:-$HOME/.cache}/test-cluster/images
inputs=$(
  echo "$name" && go version && node --version && npm --version
  sed -n 's/^!//p' "$project/.dockerignore" |
    tar --sort=name --mtime=@0 -C "$project" -c Dockerfile test/cluster/machine/dockerfile.sh -T - | sha256sum
)
cached=$images/$(sha256sum <<<"$inputs" | head -c 32).tar
mkdir -p "$images"
# A second caller waits for the build that is in progress instead of repeating it.
exec 3>"$images/lock"
flock 3
if [[ -e $cached ]]; then
  cp "$cached" "$file"
  exit
fi

# The vfs driver and chroot isolation also work inside a container.
buildah() { BUILDAH_ISOLATION=chroot command buildah --root "$work/images" --runroot "$work/run" --storage-driver vfs "$@"; }

add_node() { # root, directory
  local node library
  node=$(node --print process.execPath)
  install -D "$node" "$1$2/node"
  for library in $(ldd "$node" | grep -o '/[^ ]*'); do install -D "$library" "$1$library"; done
  install -m 644 /etc/ld.so.cache "$1/etc/"
}

add_shell() { # root
  mkdir -p "$1"/{bin,cache,usr/bin}
  cp /bin/busybox "$1/bin/"
  chroot "$1" /bin/busybox --install -s /bin
  ln -s /bin/env "$1/usr/bin/env"
}

fill_build() { # root
  add_node "$1" /usr/local/bin
  # The real image has the license here, but not every installation of Node.js has one to copy.
  echo "A stand-in for the license of Node.js" >"$1/usr/local/LICENSE"
  add_shell "$1"
  ln -s ../lib/npm/bin/npm-cli.js "$1/usr/local/bin/npm"
  install -D -m 644 "$certificates" "$1$certificates"
  printf 'registry=%s\ncache=/cache/npm\nprefer-offline=true\n' "$(npm config get registry)" >"$1/cache/.npmrc"
}

fill_go() { # root
  add_shell "$1"
}

fill_runtime() { # root
  add_node "$1" /nodejs/bin
  install -D -m 644 "$certificates" "$1$certificates"
}

base_image() { # name, options of `buildah config`
  local container root
  container=$(buildah from scratch)
  root=$(buildah mount "$container")
  mkdir -p "$root/etc"
  mkdir -m 1777 "$root/tmp"
  printf '%s\n' root:x:0:0::/cache:/bin/sh nonroot:x:65532:65532::/home/nonroot:/sbin/nologin >"$root/etc/passwd"
  "fill_$1" "$root"
  buildah config --env "PATH=$path" "${@:2}" "$container"
  buildah commit --quiet --rm "$container" "localhost/$1" >/dev/null
}

base_image build --env HOME=/cache --env "NODE_EXTRA_CA_CERTS=$certificates"
base_image go --env GOCACHE=/cache/go --env GOTOOLCHAIN=local
base_image runtime --user 65532 --env "SSL_CERT_FILE=$certificates" --entrypoint '["/nodejs/bin/node"]'

# Go and npm have thousands of files. They are mounted, because buildah would copy an image's files several times.
mkdir "$work/go"
cp -rL "$(go env GOROOT)"/{bin,pkg,src,go.env,VERSION} "$work/go/"
find "$(go env GOROOT)/" -maxdepth 1 -name LICENSE -exec cp {} "$work/go/" ';'
cp -rL "$(dirname "$(realpath "$(command -v npm)")")/.." "$work/npm"

# The build shares this machine's caches, so that it downloads and compiles only what has changed.
npm_cache=$(npm config get cache) go_cache=$(go env GOCACHE)
mkdir -p "$npm_cache" "$go_cache"
buildah build --format docker --pull-never --tag "$name" \
  --volume "$work/go:/usr/local/go" --volume "$work/npm:/usr/local/lib/npm" \
  --volume "$npm_cache:/cache/npm" --volume "$go_cache:/cache/go" \
  --build-arg "TARGETARCH=$(go env GOARCH)" \
  --build-arg BUILD_IMAGE=localhost/build --build-arg GO_IMAGE=localhost/go --build-arg RUNTIME_IMAGE=localhost/runtime \
  "$project" >&2
buildah push --quiet "$name" "docker-archive:$work/image.tar:$name"
find "$images" -name '*.tar' -printf '%T@ %p\n' | sort -rn | tail -n +3 | cut -d ' ' -f 2- | xargs -r -d '\n' rm -f
mv "$work/image.tar" "$cached.new"
mv "$cached.new" "$cached"
cp "$cached" "$file"
