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
  # Hosted runners have cgroup v2, so this job skips test/cluster and the cgroup v1 throttling test. Any other skip fails
  # this job, unless scripts/test/skips.ts lists its reason.
  all:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-node@v5
        with: { node-version: 24, cache: npm }
      - uses: actions/setup-go@v6
        with: { go-version: stable, cache: false }
      # For kube-apiserver, etcd, Helm, MinIO and Node 20 from conda-forge.
      - uses: mamba-org/setup-micromamba@v2
        with: { init-shell: none }
      # Tests that partition networks and break disks need root.
      - run: sudo env "PATH=$PATH" .ci/run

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
      - uses: actions/checkout@v5
      - uses: actions/setup-node@v5
        with: { node-version: 24, cache: npm }
      - uses: actions/setup-go@v6
        with: { go-version: stable, cache: false }
      - uses: helm/kind-action@v1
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
