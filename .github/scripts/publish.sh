#!/usr/bin/env bash
# Uploads and signs the artifacts that `npm run release` has built in dist/release: `publish.sh STEP`. The release
# workflow lists the steps in order, and test/release rehearses them.
#
# Each step skips what is already published, so a failed release can be re-run and never overwrites an artifact. A
# lookup that fails for any reason other than absence fails the step. Every destination comes from the environment, and
# none has a default.
set -euo pipefail
shopt -s inherit_errexit

cd dist/release
name() { jq --raw-output "$1" names.json; }
version=$(name .version)
is_prerelease=$(name .isPrerelease)
repository=$(name '.repository | .owner + "/" + .name')
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

fail() {
  echo "$*" >&2
  exit 1
}

# Prints the output of a command, or nothing if the command fails with a message that matches the pattern.
lookup() { # pattern, command...
  local output
  if output=$("${@:2}" 2>"$work/errors"); then
    echo "$output"
  elif ! grep -qE "$1" "$work/errors"; then
    fail "$(<"$work/errors")"
  fi
}

request() { curl --fail-with-body --silent --show-error "$@"; }

check() {
  local tag
  tag=$(name .tag)
  [[ ${GITHUB_REF_TYPE:-} == branch || ${GITHUB_REF_NAME:?} == "$tag" ]] ||
    fail "the tag is $GITHUB_REF_NAME, but the version in package.json needs $tag"
  [[ ${GITHUB_REPOSITORY:?} == "$repository" ]] ||
    fail "the artifacts belong to $repository: run \`npm run set-owner -- $GITHUB_REPOSITORY\`, and commit the changes"
}

# Pushes an image or a chart unless its tag exists, and signs what the tag refers to.
push_and_sign() { # reference, command...
  local digest
  # A registry may deny access to a package that does not exist yet. If the package does exist, it denies the push too.
  digest=$(lookup 'MANIFEST_UNKNOWN|NAME_UNKNOWN|DENIED' crane digest "$1:$version")
  if [[ -z $digest ]]; then
    "${@:2}"
    digest=$(crane digest "$1:$version")
  fi
  cosign sign --yes --recursive "$1@$digest"
}

image() {
  local image
  image=${OCI_REGISTRY:?}/$(name .image | cut -d / -f 2-)
  push_and_sign "$image" crane push image "$image:$version"
}

charts() {
  local charts chart options=()
  charts=${OCI_REGISTRY:?}/$(name .chartRepository | cut -d / -f 2-)
  # crane makes the same exception by itself.
  [[ $OCI_REGISTRY != 127.0.0.1:* ]] || options=(--plain-http)
  for chart in $(name '.charts[]'); do
    push_and_sign "$charts/$chart" helm push "${options[@]}" "charts/$chart-$version.tgz" "oci://$charts"
  done
}

# Either all tags are created or none is. Git accepts a tag that exists only if it is on the same commit.
go_tags() {
  local tags
  mapfile -t tags < <(name '.revision + ":refs/tags/" + .goModules[].tag')
  git push --atomic "${GITHUB_SERVER_URL:?}/$repository.git" "${tags[@]}"
}

npm_packages() {
  local package existing options=()
  # Without a tag, npm would install a pre-release by default.
  [[ $is_prerelease == false ]] || options=(--tag next)
  for package in $(name '.npmClient, .npmCommand'); do
    existing=$(lookup 'code E404' npm view --registry "${NPM_REGISTRY:?}" "$package@$version" version)
    [[ -n $existing ]] ||
      npm publish --registry "$NPM_REGISTRY" --access public "${options[@]}" "./files/$package-$version.tgz"
  done
}

python_package() {
  local file existing
  existing=$(lookup 'error: 404' request "${PYPI_INDEX:?}/$(name .pypi)/")
  for file in files/tenure_client-*; do
    [[ $existing == *"${file#files/}"* ]] || twine upload --non-interactive --repository-url "${PYPI_UPLOAD:?}" "$file"
  done
}

portal() { # path, options of curl...
  local output
  output=$(request --request POST --header "Authorization: Bearer ${MAVEN_TOKEN:?}" "${@:2}" \
    "${MAVEN_PORTAL:?}/api/v1/publisher/$1") || fail "the request to Maven Central failed: $output"
  echo "$output"
}

# Central accepts any upload, and reports the result only in the status of the deployment.
await_deployment() { # state
  local status state end=$((SECONDS + 3600))
  while ((SECONDS < end)); do
    status=$(portal "status?id=$(<maven-deployment)")
    state=$(jq --raw-output .deploymentState <<<"$status")
    [[ $state != FAILED ]] || fail "Maven Central rejected the upload: $(jq .errors <<<"$status")"
    [[ $state != "$1" ]] || return 0
    sleep "${MAVEN_POLL_SECONDS:-10}"
  done
  fail "the deployment is still $state after an hour: check it at $MAVEN_PORTAL before you re-run this job"
}

# Has the bundle validated without publishing it, so that a rejection comes before any artifact is public.
maven_validation() {
  local pom existing zip=$PWD/files/tenure-java-$version.zip
  rm -f maven-deployment
  mkdir "$work/bundle"
  (cd "$work/bundle" && jar --extract --file "$zip")
  pom=$(find "$work/bundle" -name '*.pom' -printf '%P' -quit)
  existing=$(lookup 'error: 404' request "${MAVEN_REPOSITORY:?}/$pom")
  [[ -z $existing ]] || return 0
  export GNUPGHOME=$work/keys
  mkdir -m 700 "$GNUPGHOME"
  gpg --batch --import <<<"${MAVEN_KEY:?}"
  find "$work/bundle" \( -name '*.jar' -o -name '*.pom' \) -print0 | xargs -0 -n 1 gpg --batch --armor --detach-sign
  gpgconf --kill gpg-agent
  jar --create --no-manifest --file "$work/bundle.zip" -C "$work/bundle" .
  portal "upload?publishingType=USER_MANAGED" --form "bundle=@$work/bundle.zip" >maven-deployment
  await_deployment VALIDATED
}

maven_release() {
  [[ -e maven-deployment ]] || return 0
  portal "deployment/$(<maven-deployment)"
  await_deployment PUBLISHED
}

# The release remains a draft until all of its files are uploaded.
github_release() {
  local tag is_draft
  tag=$(name .tag)
  export GH_REPO=$repository
  is_draft=$(lookup 'release not found' gh release view "$tag" --json isDraft --jq .isDraft)
  [[ $is_draft != false ]] || return 0
  [[ -n $is_draft ]] ||
    gh release create "$tag" --draft --verify-tag "--prerelease=$is_prerelease" --title "$version" --notes-file notes.md
  gh release upload "$tag" --clobber files/*
  gh release edit "$tag" --draft=false
}

[[ $# == 1 && $(type -t "$1") == function ]] || fail "usage: publish.sh STEP, with a step of the release workflow"
"$1"
