# Pushing a tag such as v0.7.0 publishes a release; see docs/internals/release.md. On a branch, a manual run only tests
# and builds. The job `publish` skips what is already published, so it can be re-run after a failure.
name: release
on:
  push:
    tags: ["v*"]
  workflow_dispatch:
permissions:
  contents: read
concurrency: release-${{ github.ref }}

jobs:
  test:
    uses: ./.github/workflows/full.yml # zizmor: ignore[self-repository] actionlint rejects the newer syntax

  # Runs the compilers and their dependencies, and therefore has no credentials. It uses no cache, which another
  # workflow could have written.
  build:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@fbc6f3992d24b796d5a048ff273f7fcc4a7b6c09 # v5.1.0
        with: { persist-credentials: false }
      - uses: actions/setup-node@a0853c24544627f65ddf259abe73b1d18a591444 # v5.0.0
        with: { node-version: 26, package-manager-cache: false }
      - uses: actions/setup-go@924ae3a1cded613372ab5595356fb5720e22ba16 # v6.5.0
        with: { go-version: "1.27", cache: false }
      - uses: actions/setup-java@d1374f8ac74474200d16ef8ecee22c7ae7a51880 # v6.3.0
        with: { distribution: temurin, java-version: 25 }
      - uses: actions/setup-python@6d4fd22b20465ccc0f7354476588e8df7c9ca0e0 # v7.1.0
        with: { python-version: "3.15" }
      - uses: docker/setup-buildx-action@37fe631027851001ddb9b187196cc803df7f5f0e # v4.3.0
        with: { cache-binary: false }
      - run: npm run tools -- helm
      - run: npm run release
      # In this job, so that a manual run reports a wrong owner before there is a tag.
      - run: .github/scripts/publish.sh check
      - uses: actions/upload-artifact@bbbca2ddaa5d8feaa63e36b76fdaad77386f024f # v7.0.0
        with: { name: release, path: dist/release, if-no-files-found: error }

  # Only uploads and signs. test/release runs the same steps of publish.sh, in this order.
  publish:
    needs: [test, build]
    if: github.ref_type == 'tag'
    runs-on: ubuntu-24.04
    timeout-minutes: 150
    environment: release
    permissions:
      contents: write # to create the Go tags and the GitHub release
      packages: write # to push the image and the charts
      id-token: write # to sign, and to publish to npm and PyPI, with this workflow's identity
      attestations: write # to store the provenance
    env:
      OCI_REGISTRY: ghcr.io
      PYPI_INDEX: https://pypi.org/simple
      PYPI_UPLOAD: https://upload.pypi.org/legacy/
      MAVEN_PORTAL: https://central.sonatype.com
      MAVEN_REPOSITORY: https://repo1.maven.org/maven2
    steps:
      - uses: actions/checkout@fbc6f3992d24b796d5a048ff273f7fcc4a7b6c09 # v5.1.0
        with: { persist-credentials: false }
      - uses: actions/download-artifact@3e5f45b2cfb9172054b4087a40e8e0b5a5461e7c # v8.0.1
        with: { name: release, path: dist/release }
      - uses: actions/setup-node@a0853c24544627f65ddf259abe73b1d18a591444 # v5.0.0
        with: { node-version: 26, package-manager-cache: false }
      - uses: actions/setup-go@924ae3a1cded613372ab5595356fb5720e22ba16 # v6.5.0
        with: { go-version: "1.27", cache: false }
      - uses: actions/setup-python@6d4fd22b20465ccc0f7354476588e8df7c9ca0e0 # v7.1.0
        with: { python-version: "3.15" }
      - uses: sigstore/cosign-installer@6f9f17788090df1f26f669e9d70d6ae9567deba6 # v4.1.2
      - name: Install the upload clients
        run: |
          mkdir "$RUNNER_TEMP/bin"
          export GOBIN=$RUNNER_TEMP/bin
          go install github.com/google/go-containerregistry/cmd/crane@v0.21.6
          go install helm.sh/helm/v4/cmd/helm@v4.2.0
          python3 -m venv "$RUNNER_TEMP/python"
          "$RUNNER_TEMP/python/bin/pip" install --no-deps --only-binary :all: -r .github/scripts/requirements.txt
          ln -s ../python/bin/twine "$GOBIN/"
          echo "$GOBIN" >>"$GITHUB_PATH"
      - name: Log in
        run: |
          crane auth login "$OCI_REGISTRY" --username "$GITHUB_ACTOR" --password-stdin <<<"$GH_TOKEN"
          helm registry login "$OCI_REGISTRY" --username "$GITHUB_ACTOR" --password-stdin <<<"$GH_TOKEN"
          gh auth setup-git
        env: { GH_TOKEN: "${{ github.token }}" }
      # GitHub stores attestations for a private repository only with Enterprise Cloud.
      - uses: actions/attest-build-provenance@a2bbfa25375fe432b6a289bc6b6cd05ecd0c4c32 # v4.1.0
        if: ${{ !github.event.repository.private }}
        with:
          subject-path: |
            dist/release/charts/*
            dist/release/files/*

      # npm, PyPI and Maven Central each need an account. The packages are attached to the GitHub release in any case.
      - run: .github/scripts/publish.sh maven_validation
        if: vars.PUBLISH_MAVEN == 'true'
        env: { MAVEN_KEY: "${{ secrets.MAVEN_KEY }}", MAVEN_TOKEN: "${{ secrets.MAVEN_TOKEN }}" }
      - run: .github/scripts/publish.sh image
      - run: .github/scripts/publish.sh charts
      - run: .github/scripts/publish.sh go_tags
        env: { GH_TOKEN: "${{ github.token }}" }
      - run: NPM_REGISTRY=$(npm config get registry) .github/scripts/publish.sh npm_packages
        if: vars.PUBLISH_NPM == 'true'
      - run: .github/scripts/publish.sh python_package
        if: vars.PUBLISH_PYPI == 'true'
      - run: .github/scripts/publish.sh maven_release
        if: vars.PUBLISH_MAVEN == 'true'
        env: { MAVEN_TOKEN: "${{ secrets.MAVEN_TOKEN }}" }
      - run: .github/scripts/publish.sh github_release
        env: { GH_TOKEN: "${{ github.token }}" }
