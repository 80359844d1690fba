# The two commands of the README, on Linux and macOS. full.yml has the other tests.
name: make run and make test
on:
  push:
    branches: [main]
  pull_request:
permissions:
  contents: read
concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: true
jobs:
  commands:
    strategy:
      fail-fast: false
      matrix:
        os: [ubuntu-latest, macos-latest]
    runs-on: ${{ matrix.os }}
    timeout-minutes: 90
    env:
      GOTOOLCHAIN: local
    defaults:
      run:
        working-directory: My Projects/wherry
    steps:
    - uses: actions/checkout@de0fac2e4500dabe0009e67214ff5f5447ce83dd # v6.0.2
      with:
        path: My Projects/wherry
        persist-credentials: false
    - uses: actions/setup-go@4b73464bb391d4059bd26b0524d20df3927bd417 # v6.3.0
      with:
        go-version: '1.27'
        cache-dependency-path: '**/go.sum'
    - name: Build the API server
      run: umask 002 && make apiserver
    - name: Start make run, scale the ReplicaSet, and press Ctrl-C
      run: umask 002 && make test PKG=./test/repository/makefile
    - name: make test
      run: umask 002 && make test
