name: test
on: [push, pull_request]
permissions: {contents: read}
jobs:
  test:
    runs-on: ubuntu-latest
    steps:
    - uses: actions/checkout@de0fac2e4500dabe0009e67214ff5f5447ce83dd # v6.0.2
      with: {persist-credentials: false}
    - uses: actions/setup-go@4b73464bb391d4059bd26b0524d20df3927bd417 # v6.3.0
      with: {go-version-file: go.mod}
    - id: wherry
      run: go list -m -f 'version={{(or .Replace .).Version}}' github.com/wherry-dev/wherry/test >>"$GITHUB_OUTPUT"
    - uses: actions/cache@0057852bfaa89a56745cba8c7296529d2fc39830 # v4.3.0
      with: {path: ~/.cache/wherry, key: "apiserver-${{ runner.os }}-${{ runner.arch }}-${{ steps.wherry.outputs.version }}"}
    - run: make test
    - run: git add --all && git diff --cached --exit-code # what make generate writes is committed
