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
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with: { persist-credentials: false }
      - uses: actions/setup-go@d8cbb8045d7f43706b9177cceb36c1f91a6644d5 # v7.1.0
        with: { go-version: "1.27", check-latest: true, cache: false }
      - run: go install golang.org/x/vuln/cmd/govulncheck@v1.11.0
      - run: govulncheck -C clients/go ./...

  npm-audit:
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with: { persist-credentials: false }
      - uses: actions/setup-node@8fccf151e3ba8038c300f83b40c8fd1e94f9c5ce # v7.2.0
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
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with: { persist-credentials: false }
      - uses: actions/setup-go@d8cbb8045d7f43706b9177cceb36c1f91a6644d5 # v7.1.0
        if: matrix.language == 'go'
        with: { go-version: "1.27", cache: false }
      - uses: github/codeql-action/init@536ab0cf61cdc964bbc218ac93b5274e7c297b2c # v4.39.7
        with:
          languages: ${{ matrix.language }}
          build-mode: ${{ matrix.build }}
      # CodeQL does not recognize `go -C` as a build.
      - name: Build the Go modules
        if: matrix.language == 'go'
        run: for module in . controller gocron; do (cd "clients/go/$module" && go build ./...); done
      - uses: github/codeql-action/analyze@536ab0cf61cdc964bbc218ac93b5274e7c297b2c # v4.39.7
        with:
          category: /language:${{ matrix.language }}
