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
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        # A pull request is compared with the first parent of its merge commit.
        with: { persist-credentials: false, fetch-depth: 2 }
      - uses: actions/setup-node@8fccf151e3ba8038c300f83b40c8fd1e94f9c5ce # v7.2.0
        with: { node-version: 26, cache: npm }
      - uses: actions/setup-go@d8cbb8045d7f43706b9177cceb36c1f91a6644d5 # v7.1.0
        id: go
        with: { go-version: "1.27", cache: false }
      # For the missing toolchains, and for the tools that conda-forge has.
      - uses: mamba-org/setup-micromamba@f457c30a868e4760d3a6fcea5f25dc655b8edf39 # v3.2.1
        with: { init-shell: none }
      - uses: actions/cache@55cc8345863c7cc4c66a329aec7e433d2d1c52a9 # v6.1.0
        with:
          path: |
            .cache/tools
            ~/.cache/go-build
            ~/go/pkg/mod
          key: >-
            ${{ inputs.arguments || 'gate' }}-${{ steps.go.outputs.go-version }}-${{
            hashFiles('.ci/run', 'scripts/tools.ts', 'scripts/ecosystem.ts', 'scripts/schemas.ts', 'clients/go/controller/go.sum',
            'test/cluster/machine/programs/go.mod', 'test/cluster/support/node-red/package-lock.json') }}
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
