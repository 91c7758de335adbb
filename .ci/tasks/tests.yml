# The tests that CI runs.
version: '3'

tasks:
  test:all:
    desc: Install the test dependencies and run the tests of CI, without the checks
    cmds:
      - task: test:dependencies
      - task: test:parallel
      - task: test:toolchains
      - task: test:examples
      - task: test:console
      - task: test:packaging

  test:dependencies:
    desc: Install the servers and toolchains, and build the modules and runtimes that the tests use
    cmds:
      - task: tools
      - task: guests
      - task: python
      - task: typescript

  tools:
    desc: Install the servers, toolchains and browser that the tests use (Debian only)
    cmds:
      - sh .ci/tools.sh

  # test:go often waits for servers and timeouts. The builds use the CPU time that it leaves idle.
  test:parallel:
    internal: true
    deps: ['test:go', 'test:prebuild']

  test:prebuild:
    internal: true
    cmds:
      - CGO_ENABLED=1 nice -n 19 go list -race -deps -test -export {{.CONCURRENT_PACKAGES}} >/dev/null

  # Most of these steps use one CPU, so the two lists run concurrently.
  test:toolchains:
    desc: Run the fuzz tests, the race detector, and the tests of the SDKs and the release tool
    deps: ['test:toolchains:go', 'test:toolchains:others']

  test:toolchains:go:
    internal: true
    cmds:
      - task: test:fuzz
      - task: test:race
      - task: test:sdk
      - task: test:release

  test:toolchains:others:
    internal: true
    cmds:
      - task: test:python
      - task: test:rust
      - task: test:java
      - task: test:typescript

  test:go:
    desc: Run the Go tests of the platform. The quick size has a selection of those of test:processes
    vars:
      PACKAGES:
        sh: go list ./platform/proof/... ./... | grep -vE '/platform/(proof/e2e|proof/sdktest|cmd/weir)$' | xargs
      CORE_E2E: PowerCuts|StalledClients|ReadmeExample|TestGuide|TestTutorial|KilledAgainAndAgain|ClusterFailOneAfter|BackfillCutsOver|KafkaToKafka|CorrectThroughKills|InitializationIsCheap|EditedProjects|RollsBackItsProject|SwitchThroughKills|BillingExample
    cmds:
      # The tests mostly wait, so run one more package than there are CPUs, and start the slowest first.
      # The linter includes go vet.
      - sh .ci/gotestsum.sh -- -vet=off -p {{add numCPU 1}} -timeout 60m {{.CLI_ARGS}} {{.PACKAGES}}
      - |
        if [ "${WEIR_TEST_SIZE:-}" = full ]; then go tool task test:processes -- {{.CLI_ARGS}}
        else go tool gotestsum -- -vet=off -timeout 30m -run '{{.CORE_E2E}}' {{.CLI_ARGS}} ./platform/proof/e2e; fi

  test:processes:
    desc: Run all end-to-end tests, and the tests of the command and of third-party StateFun SDKs
    cmds:
      - go tool gotestsum -- -vet=off -p 3 -timeout 90m {{.CLI_ARGS}} ./platform/proof/e2e ./platform/proof/sdktest ./platform/cmd/weir

  test:generated:
    desc: Run the generated pipelines, boundary tests and edits at full size, with fixed seeds
    cmds:
      - WEIR_TEST_SIZE=full go test -vet=off -p 3 -timeout 60m ./platform/proof/metamorphic ./platform/proof/boundaries/... ./platform/proof/optionedits

  test:sql:
    desc: 'Run the SQL test cases, or those in other directories: task test:sql CASES="DIR…"'
    cmds:
      - go test ./platform/plan/sqlfile -count 1 -v -run TestCases {{if .CASES}}-args -cases '{{.CASES}}'{{end}} | grep -v -e '^=== ' -e '--- PASS'

  test:packaging:
    desc: Validate the Helm chart and test the Prometheus rules
    cmds:
      - sh .ci/packaging.sh

  test:poison:
    desc: Test batches and operators with released memory poisoned
    cmds:
      - go test -vet=off -tags weirpoison {{.POISONED_PACKAGES}}

  test:race:
    desc: Test the concurrent packages with the race detector (requires a C compiler)
    cmds:
      - CGO_ENABLED=1 go test -vet=off -race -timeout 25m {{.CLI_ARGS}} {{.CONCURRENT_PACKAGES}}

  test:fuzz:
    desc: 'Run every fuzz target on 1,000 seeded inputs: task test:fuzz SEED=7'
    cmds:
      - sh .ci/fuzz.sh 1000x {{.SEED | default 1}}

  test:sdk:
    desc: Test the Go SDK, and compare the committed C modules with a rebuild
    cmds:
      - cd sdk/go && go test ./...
      - |
        if command -v clang-19 >/dev/null 2>&1 || [ -n "${CI:-}" ]; then make -C sdk/c check
        else echo "the C modules are not rebuilt and compared: clang-19 is missing"; fi

  test:python:
    desc: Type-check, lint and test the Python SDK
    deps: [build, python]
    cmds:
      - sh .ci/python.sh test

  test:ibis:
    desc: Test the Ibis backend
    deps: [build]
    cmds:
      - sh .ci/ibis.sh test

  test:typescript:
    desc: Type-check, lint and test the TypeScript SDK
    deps: [build, typescript]
    cmds:
      - sh .ci/typescript.sh test

  test:rust:
    desc: Lint and test the Rust SDK
    cmds:
      - sh .ci/rust.sh test

  test:java:
    desc: Lint and test the Java SDK and the Kotlin example
    deps: [build]
    cmds:
      - sh .ci/java.sh

  test:console:
    desc: Test the web console, including in a browser
    deps: [build]
    dir: web
    cmds:
      - |
        if ! command -v npm >/dev/null 2>&1 && [ -z "${CI:-}" ]; then echo "the console is not tested: Node.js is missing"; exit 0; fi
        [ -d node_modules ] || npm ci --no-progress
        npm test
        if command -v chromium >/dev/null 2>&1 || command -v google-chrome >/dev/null 2>&1 || [ -n "${CI:-}" ]; then npm run test:browser
        else echo "the console is not tested in a browser: Chromium is missing"; fi

  test:release:
    desc: Build a release of a small program and inspect its archives, packages and images
    dir: platform/packaging/release
    cmds:
      - go vet ./...
      - go test ./...

  test:examples:
    desc: Test the examples natively and as Wasm modules
    deps: [build, guests]
    cmds:
      - cd examples/01-flights && go test ./... && ../../bin/weir test .
      - cd examples/02-durations/go && go test ./...
      - cd examples/05-rules && go test ./...
      - cd examples/03-fraud && go vet ./... && go test ./... && ../../bin/weir test .
      - cd examples/03-fraud/remote && go vet ./...
      - cd examples/02-durations && ../../bin/weir test .
      - sh examples/02-durations/c/test.sh
      - cd examples/21-custom-windows && GOOS=wasip1 GOARCH=wasm go build -buildmode=c-shared -o sensors.wasm . && ../../bin/weir test .
      - cd examples/22-table-api && GOOS=wasip1 GOARCH=wasm go build -buildmode=c-shared -o sales.wasm . && ../../bin/weir test --pipeline sales.wasm
      - cd examples/23-operators-and-functions && GOOS=wasip1 GOARCH=wasm go build -buildmode=c-shared -o loyalty.wasm . && ../../bin/weir test .
      - bin/weir test examples/25-late-data
