# go vet and staticcheck check all code, in stages of their own (scripts/test.sh). These linters check the lines that
# were written since the commit below. scripts/lint.sh reads it from here, for the other languages.
version: "2"

issues:
  new-from-rev: 4a34e5bb6e19bab52021e8bf25df45f8c20adfb3
  max-issues-per-linter: 0
  max-same-issues: 0

linters:
  default: none
  enable:
    - errcheck
    - ineffassign
    - lll
    - misspell
    - nolintlint
    - unconvert
  settings:
    lll:
      line-length: 120
      tab-width: 4
    nolintlint:
      require-explanation: true
      require-specific: true
  exclusions:
    presets:
      - std-error-handling
    rules:
      # A struct tag cannot be wrapped.
      - linters: [lll]
        source: '\S\s+`\w+:".*"`'
      # To wait for a goroutine by its channel. staticcheck forbids the form with _ that errcheck would accept.
      - linters: [errcheck]
        source: '(^\s*|[{;] )<-[\w.]+( }|$| //)'
