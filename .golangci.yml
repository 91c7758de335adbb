version: "2"
linters:
  default: none
  enable:
    - bidichk # invisible characters that change how code is displayed
    - bodyclose # HTTP responses that are not closed
    - durationcheck # a duration multiplied by a duration
    - errcheck # ignored errors
    - errorlint # comparisons and assertions that miss wrapped errors
    - gocheckcompilerdirectives # misspelled go: directives
    - govet
    - ineffassign
    - misspell
    - nilerr # an error that is checked and then dropped
    - nilnesserr # returning the wrong, nil error
    - rowserrcheck
    - sqlclosecheck
    - staticcheck
    - unconvert
    - unused
  settings:
    errorlint:
      errorf: false # %v is used where callers must not match the cause
    misspell:
      ignore-rules: [mosquitto, ect] # a broker and a time zone
    errcheck:
      exclude-functions:
        - os.RemoveAll # of temporary directories
        - fmt.Fprint
        - fmt.Fprintf
        - fmt.Fprintln
    staticcheck:
      checks: [all, -QF1001, -QF1002, -QF1008, -QF1010, -ST1000, -ST1003, -ST1016, -ST1020, -ST1021, -ST1022]
  exclusions:
    rules:
      - path: platform/store/(blob/blobtest/suite|snapshot/write)\.go
        linters: [errcheck] # an abandoned listing, and a pipe that is closed with a cause
      - text: 'Error return value of `.*[Cc]lose` is not checked' # writers check Close explicitly
        linters: [errcheck]
      - text: 'SA1019: .*compress/s2' # stored formats use S2
        linters: [staticcheck]
      - path: _test\.go
        linters: [errcheck, misspell]
    generated: strict
    paths: [platform/api, testdata]
formatters:
  enable: [gofmt]
issues:
  max-issues-per-linter: 0
  max-same-issues: 0
