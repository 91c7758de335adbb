# Static checks.
version: '3'

tasks:
  checks:
    desc: Run the checks that need no tests, the quickest first
    cmds:
      - task: checks:quick
      - task: types
      - task: check
      - task: lint

  checks:quick:
    desc: Check formatting, the console and generated files
    cmds:
      - task: check:format
      - task: check:console
      - task: check:generated

  check:
    desc: Check formatting and run go vet
    cmds:
      - task: check:format
      - go vet {{.GO_PACKAGES}}
      - cd sdk/go && go vet ./...

  check:format:
    desc: Check the formatting of Go files
    cmds:
      - test -z "$(gofmt -l $(git ls-files '*.go'))" || { gofmt -l $(git ls-files '*.go'); echo 'run gofmt -w on these'; exit 1; }

  check:generated:
    desc: Check that generated code, archives and reference pages are current, and the imports and links
    cmds:
      - go test -vet=off . ./abi/abigen ./platform/api/generate ./platform/tools/cli/sdkbundle ./platform/connectors/all
      - go test -vet=off -run 'FunctionsPageIsCurrent|EmbeddedExampleIsCurrent' ./platform/plan/sql/scalar ./platform/tools/demo

  check:console:
    desc: Type-check the console, and check that web/dist is current (requires Node.js 26)
    cmds:
      - |
        if ! command -v npm >/dev/null 2>&1 && [ -z "${CI:-}" ]; then echo "the console is not checked: Node.js is missing"; exit 0; fi
        before=$(cat $(git ls-files -co --exclude-standard web/dist web/src/api/gen) 2>/dev/null | cksum)
        go tool task console
        after=$(cat $(git ls-files -co --exclude-standard web/dist web/src/api/gen) 2>/dev/null | cksum)
        [ "$before" = "$after" ] || { git status --short web; echo 'the console was out of date and has been rebuilt; commit these files'; exit 1; }
        cd web && npm run check

  lint:
    desc: Run golangci-lint on the lines that changed since the commit in .ci/linted
    cmds:
      - sh .ci/lint.sh {{.CLI_ARGS}}

  lint:workflows:
    desc: Check the GitHub Actions workflows with actionlint (requires micromamba)
    cmds:
      - test -x bin/actionlint/bin/actionlint || micromamba create --yes --quiet --prefix ./bin/actionlint --channel conda-forge actionlint
      - bin/actionlint/bin/actionlint

  types:
    desc: Type-check the Python and C sources (test:console checks the console)
    cmds:
      - |
        if command -v clang-19 >/dev/null 2>&1 || [ -n "${CI:-}" ]; then sh .ci/types.sh
        else echo "types of Python and C are not checked: clang-19 is missing"; fi

  vulncheck:
    desc: Report known vulnerabilities in the code that Weir calls (requires access to the Go vulnerability database)
    cmds:
      - go run golang.org/x/vuln/cmd/govulncheck@v1.11.0 ./...
