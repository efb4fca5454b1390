# Runs what a developer needs on macOS and Windows. Neither job has passed yet, so a release does not wait for them; see
# docs/internals/release.md.
name: platforms
on:
  push:
    branches: [main]
  pull_request:
  workflow_dispatch:
permissions:
  contents: read
defaults:
  run: { shell: bash }

jobs:
  macos:
    runs-on: macos-15
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@fbc6f3992d24b796d5a048ff273f7fcc4a7b6c09 # v5.1.0
        with: { persist-credentials: false }
      # The oldest version that the README names.
      - uses: actions/setup-node@a0853c24544627f65ddf259abe73b1d18a591444 # v5.0.0
        with: { node-version: 20, package-manager-cache: false }
      - run: npm run demo
      - run: npm test
        if: ${{ !cancelled() }}

  windows:
    runs-on: windows-2025
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@fbc6f3992d24b796d5a048ff273f7fcc4a7b6c09 # v5.1.0
        with: { persist-credentials: false }
      - uses: actions/setup-node@a0853c24544627f65ddf259abe73b1d18a591444 # v5.0.0
        with: { node-version: 24, package-manager-cache: false }
      - name: Check that the clone has no CRLF
        run: test -z "$(git ls-files --eol | grep 'i/lf *w/crlf')"
      - run: npm pack
      - run: npm install --global ./tenure-*.tgz
      - name: Run tenure inject
        run: |
          kubectl create deployment web --namespace shop --image web --dry-run=client --output yaml >web.yaml
          tenure inject --group web --image example.com/tenure:1 <web.yaml | grep example.com/tenure:1
