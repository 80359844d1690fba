# The settings of .ci/lint, which picks the findings in new files from the output.
version: "2"
linters:
  default: standard
  exclusions:
    rules:
      # Deprecated code and its tests may use deprecated names.
      - path: deprecated(_test)?\.go$
        text: SA1019
issues:
  max-issues-per-linter: 0
  max-same-issues: 0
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
