# Each part of .ci/full as a job of its own.
name: full run
on:
  push:
    branches: [main]
  pull_request:
  workflow_dispatch:
permissions:
  contents: read
concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: true
jobs:
  part:
    strategy:
      fail-fast: false
      matrix:
        part: [short, root, integration, tools, command, release, gitea, stock, next, lint]
    runs-on: ubuntu-24.04
    timeout-minutes: 150
    env:
      GOTOOLCHAIN: local
    steps:
    - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
      with:
        fetch-depth: 0 # the linter and the tests of releases read the history
        persist-credentials: false
    - uses: actions/setup-go@d8cbb8045d7f43706b9177cceb36c1f91a6644d5 # v7.1.0
      with:
        go-version: '1.27'
        check-latest: true
        cache-dependency-path: '**/go.sum'
    - name: Install micromamba, with which the tests get stock servers and tools
      run: |
        "$CONDA/bin/conda" create --yes --quiet --prefix "$RUNNER_TEMP/micromamba" --override-channels --channel conda-forge micromamba
        sudo ln -sf "$RUNNER_TEMP/micromamba/bin/micromamba" /usr/local/bin/micromamba
    # Ubuntu's AppArmor denies user namespaces to the runner's Chromium, which then has no sandbox and stops.
    - name: Let Chromium create its sandbox
      if: matrix.part == 'integration'
      run: sudo sysctl -w kernel.apparmor_restrict_unprivileged_userns=0
    - run: .ci/full ${{ matrix.part }}
