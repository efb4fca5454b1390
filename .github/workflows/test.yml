# Runs the gate on every change. For a pull request, it also runs the slower tests of the changed paths. Those measure
# real time, so only the gate should be a required check. If the test cluster does not start on a hosted runner, its
# tests are skipped; to test a change to the chart on kind, start the workflow `full` on its branch.
name: test
on:
  push:
    branches: [main]
  pull_request:
permissions:
  contents: read

jobs:
  gate:
    uses: ./.github/workflows/run.yml # zizmor: ignore[self-repository] actionlint rejects the newer syntax

  changed:
    if: github.event_name == 'pull_request'
    uses: ./.github/workflows/run.yml # zizmor: ignore[self-repository] actionlint rejects the newer syntax
    with: { arguments: changed HEAD^ }
