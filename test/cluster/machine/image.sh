#!/usr/bin/env bash
# Prints an image with one static program in it, as a tar file that containerd loads: `image.sh NAME PROGRAM`.
set -euo pipefail
name=$1 program=$2
work=$(mktemp -d)
trap 'rm -r "$work"' EXIT
root=$work/root
mkdir -m 755 "$root"

cp "$program" "$root/"
config="{\"Entrypoint\": [\"/$(basename "$program")\"]}"

pack=(tar --sort=name --mtime=@0 --owner=0 --group=0 --numeric-owner)
"${pack[@]}" -C "$root" -cf "$work/layer.tar" .
layer=$(sha256sum "$work/layer.tar" | cut -d' ' -f1)
architecture=$(go env GOARCH)
cat >"$work/config.json" <<END
{ "architecture": "$architecture", "os": "linux", "config": $config,
  "rootfs": { "type": "layers", "diff_ids": ["sha256:$layer"] } }
END
echo "[{\"Config\": \"config.json\", \"RepoTags\": [\"$name\"], \"Layers\": [\"layer.tar\"]}]" >"$work/manifest.json"
"${pack[@]}" -C "$work" -c manifest.json config.json layer.tar
