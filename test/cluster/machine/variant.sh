#!/usr/bin/env bash
# Prints an image as a tar file that containerd loads: that of `dockerfile.sh`, in the tar file IMAGE, with another program in
# it. `variant.sh NAME IMAGE MAIN.JS`. The layers below are not in the file, because every node has them.
# If MAIN.JS is a folder, its files are put in /app instead.
set -euo pipefail
name=$1 image=$2 program=$3
work=$(mktemp -d)
trap 'rm -r "$work"' EXIT
blobs=$work/oci/blobs/sha256
mkdir -p "$work/layer/app/dist" "$blobs"
if [[ -d $program ]]; then
  install -m 755 "$program"/* "$work/layer/app/"
else
  install -m 755 "$program" "$work/layer/app/dist/main.js"
fi

pack=(tar --sort=name --mtime=@0 --owner=0 --group=0 --numeric-owner)
add() { # file, media type: keeps it under its hash, and prints how a manifest refers to it
  local digest
  digest=$(sha256sum "$1" | cut -d' ' -f1)
  mv "$1" "$blobs/$digest"
  echo "{ \"mediaType\": \"$2\", \"digest\": \"sha256:$digest\", \"size\": $(stat -c %s "$blobs/$digest") }"
}

"${pack[@]}" -C "$work/layer" -cf "$work/layer.tar" app
oci=application/vnd.oci.image
tar -xOf "$image" "$(tar -xOf "$image" manifest.json | jq -r '.[0].Config')" >"$work/below.json"
below=
for digest in $(jq -r '.rootfs.diff_ids[]' "$work/below.json"); do
  size=$(tar -tvf "$image" "${digest#sha256:}.tar" | awk '{ print $3 }')
  below+="{ \"mediaType\": \"$oci.layer.v1.tar\", \"digest\": \"$digest\", \"size\": $size },"
done
layer=$(sha256sum "$work/layer.tar" | cut -d' ' -f1)
jq --arg layer "sha256:$layer" '.rootfs.diff_ids += [$layer] | del(.history)' "$work/below.json" >"$work/config.json"
cat >"$work/manifest.json" <<END
{ "schemaVersion": 2, "mediaType": "$oci.manifest.v1+json",
  "config": $(add "$work/config.json" "$oci.config.v1+json"),
  "layers": [$below $(add "$work/layer.tar" "$oci.layer.v1.tar")] }
END
entry=$(add "$work/manifest.json" "$oci.manifest.v1+json")
echo "{ \"schemaVersion\": 2, \"manifests\": [${entry% \}}, \"annotations\": { \"io.containerd.image.name\": \"docker.io/library/$name\" } }] }" \
  >"$work/oci/index.json"
echo '{ "imageLayoutVersion": "1.0.0" }' >"$work/oci/oci-layout"
"${pack[@]}" -C "$work/oci" -c oci-layout index.json blobs
