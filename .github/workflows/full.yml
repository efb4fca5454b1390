# Runs every test at its full size, nightly and for a release, and tests the chart on kind.
name: full
on:
  schedule:
    - cron: "47 2 * * *"
  workflow_dispatch:
  workflow_call:
permissions:
  contents: read

jobs:
  # This job compiles the latest Kubernetes, Helm and promtool, and runs the tests on those.
  # Hosted runners have cgroup v2. If the project's own cluster does not start there, this job skips its tests.
  full:
    uses: ./.github/workflows/run.yml # zizmor: ignore[self-repository] actionlint rejects the newer syntax
    with: { arguments: full }

  # Runs test/cluster on kind, except for the suites that need the project's own cluster.
  cluster:
    name: cluster, Kubernetes ${{ matrix.kubernetes }}
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    strategy:
      fail-fast: false
      matrix:
        # The release notes of kind list the node images: https://github.com/kubernetes-sigs/kind/releases
        include:
          - kubernetes: v1.29.14
            kind: v0.27.0
            digest: sha256:8703bd94ee24e51b778d5556ae310c6c0fa67d761fae6379c8e0bb480e6fea29
          - kubernetes: v1.34.11
            kind: v0.33.0
            digest: sha256:44e222ee2132dab25ff87301682f89eb82c7880ea3a1bf543bfe9708fd08d67d
          - kubernetes: v1.37.0
            kind: v0.33.0
            digest: sha256:a1ed56cfb0e7b93589bdf97c8cd566405a265939e3620fc4f5de89adff580ae5
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with: { persist-credentials: false }
      - uses: actions/setup-node@8fccf151e3ba8038c300f83b40c8fd1e94f9c5ce # v7.2.0
        with: { node-version: 26, cache: npm }
      - uses: actions/setup-go@d8cbb8045d7f43706b9177cceb36c1f91a6644d5 # v7.1.0
        with: { go-version: "1.27", cache: false }
      # For Helm and Prometheus from conda-forge.
      - uses: mamba-org/setup-micromamba@f457c30a868e4760d3a6fcea5f25dc655b8edf39 # v3.2.1
        with: { init-shell: none }
      - uses: helm/kind-action@ea822c7bf1874f08e5a491df991c228edffc3376 # v1.15.2
        with:
          cluster_name: kind
          config: .github/kind.yaml
          version: ${{ matrix.kind }}
          node_image: kindest/node:${{ matrix.kubernetes }}@${{ matrix.digest }}
          kubectl_version: ${{ matrix.kubernetes }}
      - run: docker build -t tenure:test .
      - run: kind load docker-image tenure:test
      - run: npm run test:cluster
        env: { TEST_CLUSTER_IMAGE: "tenure:test" }
