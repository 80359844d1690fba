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
        part: [short, root, integration, tools, command, release, stock, next, lint]
    runs-on: ubuntu-24.04
    timeout-minutes: 150
    env:
      GOTOOLCHAIN: local
    steps:
    - uses: actions/checkout@de0fac2e4500dabe0009e67214ff5f5447ce83dd # v6.0.2
      with:
        fetch-depth: 0 # the linter and the tests of releases read the history
        persist-credentials: false
    - uses: actions/setup-go@4b73464bb391d4059bd26b0524d20df3927bd417 # v6.3.0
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
