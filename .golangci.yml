# The settings of .ci/lint, which picks the findings in new files from the output.
version: "2"
linters:
  default: standard
  enable: [lll]
  settings:
    govet:
      # The rest are the analyzers of go vet.
      disable: [inline]
    lll:
      line-length: 140
      tab-width: 1
  exclusions:
    # go vet checks generated files too.
    generated: disable
    rules:
      # Deprecated code and its tests may use deprecated names.
      - path: deprecated(_test)?\.go$
        text: SA1019
      # A marker cannot be continued on another line.
      - linters: [lll]
        source: ^\s*// \+kubebuilder
issues:
  max-issues-per-linter: 0
  max-same-issues: 0
  # A long line in an older file must not hide another finding on it.
  uniq-by-line: false
run:
  timeout: 30m
  allow-serial-runners: true
output:
  show-stats: false
  formats:
    text:
      path: stdout
      print-issued-lines: false
      colors: false
