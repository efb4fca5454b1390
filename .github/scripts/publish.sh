#!/usr/bin/env bash
# The publishing steps of the release workflow. Each step skips what is already published, so a failed release can be
# re-run and never overwrites an artifact. A lookup that fails for any reason other than absence fails the step.
#
# Usage: publish.sh STEP [ARGUMENT...], with VERSION, IMAGE and CHARTS set by the workflow.
set -euo pipefail
shopt -s inherit_errexit

# Prints the output of a command, or nothing if the command fails with a message that matches the pattern.
lookup() { # pattern, command...
  local output
  if output=$("${@:2}" 2>&1); then
    echo "$output"
  elif ! grep -qE "$1" <<<"$output"; then
    echo "$output" >&2
    return 1
  fi
}

# Prints the digest of the published image, or nothing.
image_digest() {
  lookup ': not found$' docker buildx imagetools inspect "$IMAGE:$VERSION" | sed -n 's/^Digest: *//p'
}

# Prints the digest of the chart.
chart() { # name
  local output
  output=$(lookup ': not found$' helm pull "oci://$CHARTS/$1" --version "$VERSION" --destination "$RUNNER_TEMP")
  [[ -n $output ]] || output=$(helm push "$1-$VERSION.tgz" "oci://$CHARTS" 2>&1) || { echo "$output" >&2; return 1; }
  grep '^Digest: ' <<<"$output" | cut -d ' ' -f 2
}

# The push is atomic, so either all tags exist or none does.
go_tags() { # tag...
  local existing
  existing=$(git ls-remote --tags origin "refs/tags/$1")
  [[ -n $existing ]] || git push --atomic origin "$@"
}

npm_package() {
  local existing
  existing=$(lookup 'code E404' npm view --loglevel=error "tenure-client@$VERSION" version)
  [[ -n $existing ]] || npm publish --provenance --access public ./dist/packages/*.tgz
}

maven_bundle() {
  local pom existing
  mkdir dist/maven
  cd dist/maven
  jar --extract --file "../packages/tenure-java-$VERSION.zip"
  pom=$(find . -name '*.pom' -printf '%P' -quit)
  existing=$(lookup 'error: 404' curl --fail --silent --show-error --head "https://repo1.maven.org/maven2/$pom")
  [[ -z $existing ]] || return 0
  gpg --batch --import <<<"$KEY"
  find . \( -name '*.jar' -o -name '*.pom' \) -print0 | xargs -0 -n 1 gpg --batch --armor --detach-sign
  jar --create --no-manifest --file ../maven.zip .
  curl --fail-with-body -H "Authorization: Bearer $TOKEN" -F bundle=@../maven.zip \
    "https://central.sonatype.com/api/v1/publisher/upload?publishingType=AUTOMATIC"
}

# The release remains a draft until all of its files are uploaded.
github_release() { # notes file
  local tag=v$VERSION is_draft
  is_draft=$(lookup 'release not found' gh release view "$tag" --json isDraft --jq .isDraft)
  [[ $is_draft != false ]] || return 0
  [[ -n $is_draft ]] || gh release create "$tag" --draft --verify-tag --title "$VERSION" --notes-file "$1"
  gh release upload "$tag" --clobber dist/packages/*
  gh release edit "$tag" --draft=false
}

"$@"
