# Searches for faults that the fixed seeds of the test workflow miss. A failure prints the seed or the mutant; see
# docs/internals/verification.md.
name: search
on:
  schedule:
    - cron: "17 3 * * *"
  workflow_dispatch:
permissions:
  contents: read

jobs:
  simulation:
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    strategy:
      fail-fast: false
      matrix:
        profile: [swarm, upgrade]
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-node@v5
        with: { node-version: 24, cache: npm }
      # Each run has its own range of seeds, and a re-run repeats that range.
      - run: >-
          npm run verify -- simulate --profile ${{ matrix.profile }} --minutes 30
          --first $((1000000 + GITHUB_RUN_NUMBER * 100000))

  # The test workflow again, with every released version and every seed of the samples.
  full-size:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-node@v5
        with: { node-version: 24, cache: npm }
      - uses: actions/setup-go@v6
        with: { go-version: stable, cache: false }
      - uses: mamba-org/setup-micromamba@v2
        with: { init-shell: none }
      - run: sudo env "PATH=$PATH" TEST_FULL_SIZE=true .ci/run

  mutants:
    runs-on: ubuntu-24.04
    timeout-minutes: 180
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-node@v5
        with: { node-version: 24, cache: npm }
      - run: npm run verify -- mutants --workers 4
