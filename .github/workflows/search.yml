# Searches for faults that the samples of the test suite miss. A failure prints the seed or the mutant; see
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
        profile:
          - swarm
          - churn
          - processes
          - formation
          - members
          - scale
          - healing
          - recovery
          - disk
          - network
          - clocks
          - years
          - quiet
          - upgrade
          - compare
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with: { persist-credentials: false }
      - uses: actions/setup-node@8fccf151e3ba8038c300f83b40c8fd1e94f9c5ce # v7.2.0
        with: { node-version: 26, cache: npm }
      # Each run has its own range of seeds, and a re-run repeats that range.
      - run: >-
          npm run verify -- simulate --profile ${{ matrix.profile }} --minutes 30
          --first $((1000000 + GITHUB_RUN_NUMBER * 100000))

  sweep:
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    strategy:
      fail-fast: false
      matrix:
        lease: [default, doubled, stretched, stretched-twice, shortened]
        absence: [cut, frozen]
        clocks: [exact, slow-leader, fast-leader]
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with: { persist-credentials: false }
      - uses: actions/setup-node@8fccf151e3ba8038c300f83b40c8fd1e94f9c5ce # v7.2.0
        with: { node-version: 26, cache: npm }
      - run: >-
          npm run verify -- sweep --lease ${{ matrix.lease }} --absence ${{ matrix.absence }}
          --clocks ${{ matrix.clocks }} --seed "$GITHUB_RUN_NUMBER"

  fuzz:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with: { persist-credentials: false }
      - uses: actions/setup-node@8fccf151e3ba8038c300f83b40c8fd1e94f9c5ce # v7.2.0
        with: { node-version: 26, cache: npm }
      - run: npm run verify -- fuzz --seconds 120 --seed "$GITHUB_RUN_NUMBER"
      # Each failing input is saved as a file, which the printed replay command needs.
      - if: failure()
        run: tail --verbose --lines=+1 /tmp/tenure-fuzz/*

  maelstrom:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    strategy:
      fail-fast: false
      matrix:
        workload: [lin-kv, unique-ids]
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with: { persist-credentials: false }
      - uses: actions/setup-node@8fccf151e3ba8038c300f83b40c8fd1e94f9c5ce # v7.2.0
        with: { node-version: 26, cache: npm }
      - run: npm ci
      - run: sudo apt-get update && sudo apt-get install --yes --no-install-recommends gnuplot-nox graphviz
      - name: Install Maelstrom
        working-directory: ${{ runner.temp }}
        run: |
          curl --fail --location --remote-name \
            https://github.com/jepsen-io/maelstrom/releases/download/v0.2.4/maelstrom.tar.bz2
          echo "301ec71d6b12af0d765edb413f5cf5aa1046b5609bd4e31376a0b549548e5799  maelstrom.tar.bz2" | sha256sum --check
          tar --extract --file maelstrom.tar.bz2
      - run: >-
          LEASE_MS=1500 "$RUNNER_TEMP/maelstrom/maelstrom" test -w ${{ matrix.workload }}
          --bin "$PWD/test/maelstrom/node" --node-count 3 --concurrency 6n --rate 20 --time-limit 100
          --latency 10 --latency-dist exponential --nemesis partition --nemesis-interval 5

  mutants:
    runs-on: ubuntu-24.04
    timeout-minutes: 180
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with: { persist-credentials: false }
      - uses: actions/setup-node@8fccf151e3ba8038c300f83b40c8fd1e94f9c5ce # v7.2.0
        with: { node-version: 26, cache: npm }
      - run: npm run verify -- mutants --workers 4
