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
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with: { persist-credentials: false }
      - uses: actions/setup-node@8fccf151e3ba8038c300f83b40c8fd1e94f9c5ce # v7.2.0
        with: { node-version: 26, package-manager-cache: false }
      - uses: actions/setup-go@d8cbb8045d7f43706b9177cceb36c1f91a6644d5 # v7.1.0
        with: { go-version: "1.27", cache: false }
      - uses: actions/setup-java@d1374f8ac74474200d16ef8ecee22c7ae7a51880 # v6.3.0
        with: { distribution: temurin, java-version: 25 }
      - uses: actions/setup-python@6d4fd22b20465ccc0f7354476588e8df7c9ca0e0 # v7.1.0
        with: { python-version: "3.15" }
      - uses: docker/setup-buildx-action@f87e5991a6d7451dcb8d9637bfbc97413f497069 # v4.4.1
        with: { cache-binary: false }
      - run: npm run tools -- helm
      - run: npm run release
      # In this job, so that a manual run reports a wrong owner before there is a tag.
      - run: .github/scripts/publish.sh check
      - uses: actions/upload-artifact@cf430e030ddbb5b0abf93d22962f4752f3646cd9 # v7.0.2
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
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with: { persist-credentials: false }
      - uses: actions/download-artifact@9000827ccba6bdab643e8b6fd33ac0654aef8333 # v8.0.2
        with: { name: release, path: dist/release }
      - uses: actions/setup-node@8fccf151e3ba8038c300f83b40c8fd1e94f9c5ce # v7.2.0
        with: { node-version: 26, package-manager-cache: false }
      - uses: actions/setup-go@d8cbb8045d7f43706b9177cceb36c1f91a6644d5 # v7.1.0
        with: { go-version: "1.27", cache: false }
      - uses: actions/setup-python@6d4fd22b20465ccc0f7354476588e8df7c9ca0e0 # v7.1.0
        with: { python-version: "3.15" }
      - uses: sigstore/cosign-installer@881c63bd87e38389154debd8331404ce7ca8a3ab # v4.1.4
      - name: Install the upload clients
        run: |
          mkdir "$RUNNER_TEMP/bin"
          export GOBIN=$RUNNER_TEMP/bin
          go install github.com/google/go-containerregistry/cmd/crane@v0.21.6
          go install helm.sh/helm/v4/cmd/helm@v4.3.3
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
      - uses: actions/attest-build-provenance@4d101475d8b20a2381f78447822ac1eab6504dd8 # v4.2.2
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
