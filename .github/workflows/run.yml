# Calls .ci/run for the other workflows. A skip fails the run, unless scripts/test/skips.ts lists the reason.
name: run
on:
  workflow_call:
    inputs:
      arguments: { description: The arguments of .ci/run, type: string, default: "" }
permissions:
  contents: read

jobs:
  run:
    runs-on: ubuntu-24.04
    timeout-minutes: ${{ inputs.arguments == '' && 90 || 360 }}
    steps:
      - uses: actions/checkout@fbc6f3992d24b796d5a048ff273f7fcc4a7b6c09 # v5.1.0
        # A pull request is compared with the first parent of its merge commit.
        with: { persist-credentials: false, fetch-depth: 2 }
      - uses: actions/setup-node@a0853c24544627f65ddf259abe73b1d18a591444 # v5.0.0
        with: { node-version: 26, cache: npm }
      - uses: actions/setup-go@924ae3a1cded613372ab5595356fb5720e22ba16 # v6.5.0
        id: go
        with: { go-version: "1.27", cache: false }
      # For kube-apiserver, etcd, Helm, MinIO and the missing toolchains from conda-forge.
      - uses: mamba-org/setup-micromamba@d7c9bd84e824b79d2af72a2d4196c7f4300d3476 # v3.0.0
        with: { init-shell: none }
      - uses: actions/cache@27d5ce7f107fe9357f9df03efb73ab90386fccae # v5.0.5
        with:
          path: |
            .cache/tools
            ~/.cache/go-build
            ~/go/pkg/mod
          key: >-
            ${{ inputs.arguments || 'gate' }}-${{ steps.go.outputs.go-version }}-${{
            hashFiles('.ci/run', 'scripts/tools.ts', 'scripts/schemas.ts', 'clients/go/controller/go.sum',
            'test/cluster/support/node-red/package-lock.json') }}
      # Tests that partition networks and break disks need root. The caches stay in the runner's home directory.
      - shell: bash
        run: |
          mkdir -p ~/.npm ~/.cache/go-build ~/go/pkg/mod
          read -ra arguments <<<"$ARGUMENTS"
          sudo env "PATH=$PATH" "npm_config_cache=$HOME/.npm" "GOCACHE=$HOME/.cache/go-build" \
            "GOMODCACHE=$HOME/go/pkg/mod" "TEST_FULL_SIZE=$FULL_SIZE" .ci/run "${arguments[@]}"
        env:
          ARGUMENTS: ${{ inputs.arguments }}
          FULL_SIZE: ${{ inputs.arguments == 'full' }}
      - name: Make the caches readable for the steps that save them
        run: sudo chown -R "$USER" .cache/tools ~/.npm ~/.cache/go-build ~/go/pkg/mod
