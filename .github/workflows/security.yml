# Scans for known vulnerabilities every week. An advisory can appear without any change to the project, so neither the
# gate nor a release waits for this workflow.
name: security
on:
  schedule:
    - cron: "17 5 * * 1"
  workflow_dispatch:
permissions:
  contents: read

jobs:
  # Covers tenure-run and the Go library. An application selects its own versions of the other modules' dependencies.
  govulncheck:
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@fbc6f3992d24b796d5a048ff273f7fcc4a7b6c09 # v5.1.0
        with: { persist-credentials: false }
      - uses: actions/setup-go@924ae3a1cded613372ab5595356fb5720e22ba16 # v6.5.0
        with: { go-version: "1.27", check-latest: true, cache: false }
      - run: go install golang.org/x/vuln/cmd/govulncheck@v1.11.0
      - run: govulncheck -C clients/go ./...

  npm-audit:
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@fbc6f3992d24b796d5a048ff273f7fcc4a7b6c09 # v5.1.0
        with: { persist-credentials: false }
      - uses: actions/setup-node@a0853c24544627f65ddf259abe73b1d18a591444 # v5.0.0
        with: { node-version: 26, package-manager-cache: false }
      - run: npm audit

  codeql:
    # A private repository needs a paid license for code scanning.
    if: ${{ !github.event.repository.private }}
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    permissions:
      contents: read
      security-events: write
    strategy:
      fail-fast: false
      matrix:
        include:
          - { language: go, build: manual }
          - { language: java-kotlin, build: none }
          - { language: javascript-typescript, build: none }
          - { language: python, build: none }
    steps:
      - uses: actions/checkout@fbc6f3992d24b796d5a048ff273f7fcc4a7b6c09 # v5.1.0
        with: { persist-credentials: false }
      - uses: actions/setup-go@924ae3a1cded613372ab5595356fb5720e22ba16 # v6.5.0
        if: matrix.language == 'go'
        with: { go-version: "1.27", cache: false }
      - uses: github/codeql-action/init@8aad20d150bbac5944a9f9d289da16a4b0d87c1e # v4.36.2
        with:
          languages: ${{ matrix.language }}
          build-mode: ${{ matrix.build }}
      # CodeQL does not recognize `go -C` as a build.
      - name: Build the Go modules
        if: matrix.language == 'go'
        run: for module in . controller gocron; do (cd "clients/go/$module" && go build ./...); done
      - uses: github/codeql-action/analyze@8aad20d150bbac5944a9f9d289da16a4b0d87c1e # v4.36.2
        with:
          category: /language:${{ matrix.language }}
