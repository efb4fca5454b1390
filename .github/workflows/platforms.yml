# Runs what a developer needs on macOS and Windows. No job has passed yet, so a release does not wait for them; see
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
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with: { persist-credentials: false }
      - uses: actions/setup-node@8fccf151e3ba8038c300f83b40c8fd1e94f9c5ce # v7.2.0
        with: { node-version: 26, package-manager-cache: false }
      - run: npm run demo
      - run: npm test
        if: ${{ !cancelled() }}

  windows:
    runs-on: windows-2025
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with: { persist-credentials: false }
      - uses: actions/setup-node@8fccf151e3ba8038c300f83b40c8fd1e94f9c5ce # v7.2.0
        with: { node-version: 26, package-manager-cache: false }
      - name: Check that the clone has no CRLF
        run: test -z "$(git ls-files --eol | grep 'i/lf *w/crlf')"
      - run: npm pack
      - run: npm install --global ./tenure-*.tgz # zizmor: ignore[adhoc-packages] this is the package under test
      - name: Run tenure inject
        run: |
          kubectl create deployment web --namespace shop --image web --dry-run=client --output yaml >web.yaml
          tenure inject --group web --image example.com/tenure:1 <web.yaml | grep example.com/tenure:1

  # Tests the libraries and their fakes.
  libraries:
    runs-on: ${{ matrix.system }}
    timeout-minutes: 20
    strategy:
      fail-fast: false
      matrix:
        system: [macos-15, windows-2025]
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with: { persist-credentials: false }
      - uses: actions/setup-node@8fccf151e3ba8038c300f83b40c8fd1e94f9c5ce # v7.2.0
        with: { node-version: 26, package-manager-cache: false }
      - uses: actions/setup-go@d8cbb8045d7f43706b9177cceb36c1f91a6644d5 # v7.1.0
        with: { go-version: "1.27", cache: false }
      - uses: actions/setup-java@d1374f8ac74474200d16ef8ecee22c7ae7a51880 # v6.3.0
        with: { distribution: temurin, java-version: 25 }
      - uses: actions/setup-python@6d4fd22b20465ccc0f7354476588e8df7c9ca0e0 # v7.1.0
        with: { python-version: "3.15" }
      # The other packages belong to tenure-run, and compile only for Linux.
      - name: Go
        run: go -C clients/go test . ./tenuretest
      - name: Python
        if: ${{ !cancelled() }}
        working-directory: clients/python
        run: |
          python -m pip install --target build/packages . \
            freezegun==1.5.5 time-machine==3.6.0 apscheduler==3.11.4 sqlalchemy==2.1.11 celery==5.7.0
          PYTHONPATH=build/packages python -m unittest discover --start-directory tests
      - name: TypeScript
        if: ${{ !cancelled() }}
        run: |
          npm ci
          npx vitest run clients/typescript-testing
      - name: Java
        if: ${{ !cancelled() }}
        run: |
          mvn -B -q dependency:copy -DoutputDirectory=.cache/junit \
            -Dartifact=org.junit.platform:junit-platform-console-standalone:6.1.3
          find clients/java/client/src/main/java -name '*.java' >.cache/sources
          javac --release 25 -cp .cache/junit/*.jar -d .cache/classes @.cache/sources \
            test/clients/drivers/{FakeSidecarTest,CapturedLog}.java
          java -jar .cache/junit/*.jar execute --class-path .cache/classes --select-class FakeSidecarTest --fail-if-no-tests
