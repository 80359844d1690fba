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
    - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
      with:
        path: My Projects/wherry
        persist-credentials: false
    - uses: actions/setup-go@d8cbb8045d7f43706b9177cceb36c1f91a6644d5 # v7.1.0
      with:
        go-version: '1.27'
        cache-dependency-path: '**/go.sum'
    - name: Build the API server
      run: umask 002 && make apiserver
    - name: Start make run, scale the ReplicaSet, and press Ctrl-C
      run: umask 002 && make test PKG=./test/repository/makefile
    - name: make test
      run: umask 002 && make test
