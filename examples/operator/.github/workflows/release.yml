# For a tag such as v1.2.3, this publishes the image and the Helm chart. To publish nothing, delete this file.
name: release
on:
  push:
    tags: ["v[0-9]+.[0-9]+.[0-9]+", "v[0-9]+.[0-9]+.[0-9]+-*"]
permissions: {contents: read, packages: write}
jobs:
  release:
    runs-on: ubuntu-latest
    steps:
    - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
      with: {persist-credentials: false, submodules: true}
    # With go-version-file, "go 1.27.0" would install exactly that release, without later security fixes.
    - name: Find the minor version of Go
      id: go
      run: sed -nE 's/^(go |toolchain go)(1\.[0-9]+).*/minor=\2/p' go.mod | tail -n 1 >>"$GITHUB_OUTPUT"
    - uses: actions/setup-go@d8cbb8045d7f43706b9177cceb36c1f91a6644d5 # v7.1.0
      with:
        go-version: ${{ steps.go.outputs.minor }}
        check-latest: true
        cache: false
    - name: Publish the image and the chart
      env:
        REPOSITORY: ghcr.io/${{ github.repository }}
        REGISTRY_USER: ${{ github.actor }}
        REGISTRY_PASSWORD: ${{ github.token }}
        # With one file for both, Helm's login serves make image too.
        DOCKER_CONFIG: ${{ runner.temp }}
        HELM_REGISTRY_CONFIG: ${{ runner.temp }}/config.json
      run: |
        repository=$(echo "$REPOSITORY" | tr '[:upper:]' '[:lower:]')
        export IMG="$repository:$GITHUB_REF_NAME"
        make chart
        helm package dist/chart --version "${GITHUB_REF_NAME#v}" --destination dist
        printenv REGISTRY_PASSWORD | helm registry login "${repository%%/*}" --username "$REGISTRY_USER" --password-stdin
        make image
        helm push dist/*.tgz "oci://$repository/charts"
