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
      - uses: actions/checkout@fbc6f3992d24b796d5a048ff273f7fcc4a7b6c09 # v5.1.0
        with: { persist-credentials: false }
      - uses: actions/setup-node@a0853c24544627f65ddf259abe73b1d18a591444 # v5.0.0
        with: { node-version: 26, cache: npm }
      - uses: actions/setup-go@924ae3a1cded613372ab5595356fb5720e22ba16 # v6.5.0
        with: { go-version: "1.27", cache: false }
      # For Helm and Prometheus from conda-forge.
      - uses: mamba-org/setup-micromamba@d7c9bd84e824b79d2af72a2d4196c7f4300d3476 # v3.0.0
        with: { init-shell: none }
      - uses: helm/kind-action@ef37e7f390d99f746eb8b610417061a60e82a6cc # v1.14.0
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
