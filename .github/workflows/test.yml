# Runs all tests on every change, and tests the chart on a kind cluster.
name: test
on:
  push:
    branches: [main]
  pull_request:
  workflow_call:
permissions:
  contents: read

jobs:
  # Hosted runners have cgroup v2, so the parts `cluster` and `nodes` skip their suites, and `process` skips the cgroup v1
  # throttling test. A skip fails its part, unless scripts/test/skips.ts lists the reason.
  part:
    runs-on: ubuntu-24.04
    timeout-minutes: 40
    strategy:
      fail-fast: false
      matrix:
        part: [fast, sockets, process, clients, cluster, nodes, extended, capacity, building, computing]
    steps:
      - uses: actions/checkout@fbc6f3992d24b796d5a048ff273f7fcc4a7b6c09 # v5.1.0
        with: { persist-credentials: false }
      - uses: actions/setup-node@a0853c24544627f65ddf259abe73b1d18a591444 # v5.0.0
        with: { node-version: 24, cache: npm }
      - uses: actions/setup-go@924ae3a1cded613372ab5595356fb5720e22ba16 # v6.5.0
        id: go
        with: { go-version: "1.26", cache: false }
      # For kube-apiserver, etcd, Helm, MinIO and Node 20 from conda-forge.
      - uses: mamba-org/setup-micromamba@d7c9bd84e824b79d2af72a2d4196c7f4300d3476 # v3.0.0
        with: { init-shell: none }
      - uses: actions/cache@27d5ce7f107fe9357f9df03efb73ab90386fccae # v5.0.5
        with:
          path: |
            .cache/tools
            ~/.cache/go-build
            ~/go/pkg/mod
          key: >-
            ${{ matrix.part }}-${{ steps.go.outputs.go-version }}-${{
            hashFiles('.ci/run', 'scripts/tools.ts', 'scripts/schemas.ts', 'test/clients/controller-runtime.*') }}
      # Tests that partition networks and break disks need root. The caches stay in the runner's home directory.
      - run: |
          mkdir -p ~/.npm ~/.cache/go-build ~/go/pkg/mod
          sudo env "PATH=$PATH" "npm_config_cache=$HOME/.npm" "GOCACHE=$HOME/.cache/go-build" \
            "GOMODCACHE=$HOME/go/pkg/mod" .ci/run ${{ matrix.part }}
      - name: Make the caches readable for the steps that save them
        run: sudo chown -R "$USER" .cache/tools ~/.npm ~/.cache/go-build ~/go/pkg/mod

  # Runs test/cluster on kind. No workflow runs the suites that need the project's own cluster, which requires cgroup v1:
  # adoption, differential, faults, inject, node-red, quorum-loss, reboot, singleton, upgrade and workloads.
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
        with: { node-version: 24, cache: npm }
      - uses: actions/setup-go@924ae3a1cded613372ab5595356fb5720e22ba16 # v6.5.0
        with: { go-version: "1.26", cache: false }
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
