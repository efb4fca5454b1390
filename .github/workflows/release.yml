# Pushing a tag such as v0.7.0 publishes the image, the chart and the clients. See docs/internals/release.md for the
# steps before that. Every step skips what is already published, so the workflow can be re-run after a failure.
name: release
on:
  push:
    tags: ["v*"]
permissions:
  contents: read
concurrency: release-${{ github.ref }}

jobs:
  test:
    uses: ./.github/workflows/test.yml

  publish:
    needs: test
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    permissions:
      contents: write # to create the GitHub release
      packages: write
      id-token: write # to sign with this workflow's identity
      attestations: write
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-node@v5
        with: { node-version: 24, cache: npm }
      - name: Determine the version and artifact names
        run: |
          version=${GITHUB_REF_NAME#v}
          test "$version" = "$(jq -r .version package.json)"
          owner=ghcr.io/${GITHUB_REPOSITORY_OWNER,,}
          echo "VERSION=$version" >>"$GITHUB_ENV"
          echo "IMAGE=$owner/tenure" >>"$GITHUB_ENV"
          echo "CHARTS=$owner/charts" >>"$GITHUB_ENV"
      - name: Extract the release notes from the changelog
        run: |
          awk -v heading="## $VERSION " 'index($0, "## ") == 1 { on = index($0, heading) == 1; next } on' \
            CHANGELOG.md >"$RUNNER_TEMP/notes.md"
          test -s "$RUNNER_TEMP/notes.md"
      - uses: docker/login-action@v3
        with:
          registry: ghcr.io
          username: ${{ github.actor }}
          password: ${{ github.token }}
      - uses: sigstore/cosign-installer@v3

      - uses: docker/setup-buildx-action@v3
      - name: Look up the published image
        id: published
        run: |
          digest=$(.github/scripts/publish.sh image_digest)
          echo "digest=$digest" >>"$GITHUB_OUTPUT"
      - uses: docker/build-push-action@v6
        if: steps.published.outputs.digest == ''
        id: image
        with:
          push: true
          platforms: linux/amd64,linux/arm64
          tags: ${{ env.IMAGE }}:${{ env.VERSION }}
          build-args: |
            VERSION=${{ env.VERSION }}
            REVISION=${{ github.sha }}
          sbom: true
          provenance: mode=max
      - run: cosign sign --yes --recursive "$IMAGE@$DIGEST"
        env: { DIGEST: "${{ steps.published.outputs.digest || steps.image.outputs.digest }}" }

      - name: Publish the charts
        id: chart
        run: |
          sed -i "s|^  repository: tenure$|  repository: $IMAGE|" charts/tenure/values.yaml
          grep -qF "repository: $IMAGE" charts/tenure/values.yaml
          helm package charts/tenure charts/tenure-inject
          .github/scripts/publish.sh chart tenure-inject
          digest=$(.github/scripts/publish.sh chart tenure)
          echo "digest=$digest" >>"$GITHUB_OUTPUT"
      - run: cosign sign --yes "$CHARTS/tenure@$DIGEST"
        env: { DIGEST: "${{ steps.chart.outputs.digest }}" }
      - uses: actions/attest-build-provenance@v3
        with:
          subject-name: ${{ env.CHARTS }}/tenure
          subject-digest: ${{ steps.chart.outputs.digest }}
          push-to-registry: true

      - name: Build the client packages and tag the Go modules
        run: |
          npm ci
          node scripts/release/packages.ts "https://github.com/$GITHUB_REPOSITORY"
          tags=$(node scripts/release/go-tags.ts "github.com/$GITHUB_REPOSITORY")
          xargs .github/scripts/publish.sh go_tags <<<"$tags"
      - uses: actions/attest-build-provenance@v3
        with: { subject-path: dist/packages/* }
      # Each registry needs an account. The packages are attached to the GitHub release in any case.
      - name: Publish to npm
        if: vars.PUBLISH_NPM == 'true'
        run: .github/scripts/publish.sh npm_package
      - name: Select the files for PyPI
        run: mkdir dist/pypi && cp dist/packages/*.whl dist/packages/*.tar.gz dist/pypi
      - uses: pypa/gh-action-pypi-publish@release/v1
        if: vars.PUBLISH_PYPI == 'true'
        with: { packages-dir: dist/pypi, skip-existing: true }
      - name: Sign and publish to Maven Central
        if: vars.PUBLISH_MAVEN == 'true'
        run: .github/scripts/publish.sh maven_bundle
        env: { KEY: "${{ secrets.MAVEN_KEY }}", TOKEN: "${{ secrets.MAVEN_TOKEN }}" }

      - name: Create the GitHub release
        run: .github/scripts/publish.sh github_release "$RUNNER_TEMP/notes.md"
        env: { GH_TOKEN: "${{ github.token }}" }
