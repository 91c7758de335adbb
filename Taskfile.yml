version: '3'

# The menu: `go tool task` lists it. Everything runs from a fresh clone with Go and git.

vars:
  VERSION:
    sh: git describe --tags --always --dirty 2>/dev/null || echo dev
  GO_PACKAGES: ./...

env:
  CGO_ENABLED: '0'

tasks:
  default:
    desc: List the tasks
    silent: true
    cmds:
      - go tool task --list

  # Without -trimpath, so that the build, the demo and the tests share what is compiled: a cold build takes minutes.
  build:
    desc: Build bin/weir
    sources: ['**/*.go', 'go.mod', 'go.sum', 'platform/access/cli/sdkbundle/*']
    generates: ['bin/weir']
    cmds:
      - go build -ldflags "-s -w -X main.version={{.VERSION}}" -o bin/weir ./platform/cmd/weir

  release:
    desc: 'Make what people install, in dist: task release -- -targets linux/amd64'
    cmds:
      - go -C platform/packaging/release run . -root ../../.. {{.CLI_ARGS}}

  demo:
    desc: Start a server, deploy the fraud example, feed it payments and show the alerts and what led to them
    interactive: true
    cmds:
      - go run ./platform/cmd/weir demo

  demo:flights:
    desc: The same with the flights example and real flights
    interactive: true
    cmds:
      - go run ./platform/cmd/weir demo flights

  test:
    desc: Install what tests need where that is possible, and run everything
    cmds:
      - task: tools
      - task: check
      - task: guests
      - task: python
      - task: typescript
      - task: released:sdks
      - task: test:go
      - task: lint
      - task: types
      - task: test:fuzz
      - task: test:poison
      - task: test:sdk
      - task: test:python
      - task: test:rust
      - task: test:java
      - task: test:typescript
      - task: test:examples
      - task: test:console
      - task: test:release
      - task: test:packaging

  tools:
    desc: Install the C toolchain for guests, what runs StateFun's SDKs, a browser, and what cuts connections (Debian; elsewhere it says what is missing)
    cmds:
      - sh .ci/tools.sh

  check:
    desc: Formatting, vet, and generated code that is up to date
    cmds:
      - test -z "$(gofmt -l $(git ls-files '*.go' | grep -v '/gen/'))" || { gofmt -l $(git ls-files '*.go'); echo 'run gofmt -w on these'; exit 1; }
      - go vet {{.GO_PACKAGES}}
      - cd sdk/go && go vet ./...

  lint:
    desc: golangci-lint with every linter that .golangci.yml leaves on, over what is new since the commit in .ci/linted
    cmds:
      - sh .ci/lint.sh {{.CLI_ARGS}}

  types:
    desc: Check the types of Python and C (those of the console are a part of test:console)
    cmds:
      - |
        if command -v clang-19 >/dev/null 2>&1 || [ -n "${CI:-}" ]; then sh .ci/types.sh
        else echo "types of Python and C are not checked: clang-19 is missing"; fi

  guests:
    desc: Build the Wasm modules of the examples and of tests
    deps: ['guests:flights', 'guests:durations', 'guests:fraud', 'guests:bench']

  guests:flights:
    desc: Build the flights example's module
    dir: examples/01-flights
    sources: ['*.go', '../../sdk/go/**/*.go']
    generates: ['flights.wasm']
    env: {GOOS: wasip1, GOARCH: wasm}
    cmds:
      - go build -buildmode=c-shared -trimpath -ldflags '-s -w' -o flights.wasm .

  guests:durations:
    desc: Build the durations example's Go module
    dir: examples/02-durations/go
    sources: ['*.go', '../../../sdk/go/**/*.go']
    generates: ['durations.wasm']
    env: {GOOS: wasip1, GOARCH: wasm}
    cmds:
      - go build -buildmode=c-shared -trimpath -ldflags '-s -w' -o durations.wasm .

  guests:fraud:
    desc: Build the fraud example's module
    dir: examples/03-fraud
    sources: ['*.go', '../../sdk/go/**/*.go']
    generates: ['fraud.wasm']
    env: {GOOS: wasip1, GOARCH: wasm}
    cmds:
      - go build -buildmode=c-shared -trimpath -ldflags '-s -w' -o fraud.wasm .

  guests:bench:
    desc: Build the module that benchmarks and tests run, and the same natively
    dir: sdk/go
    sources: ['**/*.go']
    generates: ['../../bin/bench.wasm', '../../bin/bench-native']
    cmds:
      - mkdir -p ../../bin
      - GOOS=wasip1 GOARCH=wasm go build -buildmode=c-shared -trimpath -ldflags '-s -w' -o ../../bin/bench.wasm ./internal/benchguest
      - go build -o ../../bin/bench-native ./internal/benchguest

  python:
    desc: Build the interpreter that functions in Python share (needs Python 3.11; the source comes from Debian)
    sources: ['sdk/python/base/*', 'sdk/python/src/weir/*.py', 'sdk/c/weir.h', '.ci/python.sh', 'wasmhost/warm.go']
    generates: ['bin/python.wasm']
    cmds:
      - sh .ci/python.sh build

  typescript:
    desc: Build the engine that functions in TypeScript and JavaScript share (needs clang 19; the source comes from Debian)
    sources: ['sdk/typescript/base/*', 'sdk/typescript/src/*.js', 'sdk/c/weir.h', '.ci/typescript.sh']
    generates: ['bin/javascript.wasm']
    cmds:
      - sh .ci/typescript.sh build

  released:sdks:
    desc: Build the script runtimes of the latest release, for the SDK compatibility test
    cmds:
      - |
        if [ -e bin/python.wasm ] && [ -e bin/javascript.wasm ]; then sh .ci/released-sdks.sh
        else echo "the released SDKs are not tested: the script runtimes are missing"; fi

  test:go:
    desc: Tests of the platform
    cmds:
      # They wait more than they compute, so one package more than there are processors runs at a time, and the longest
      # begin first.
      - go test -p {{add numCPU 1}} -timeout 40m {{.CLI_ARGS}} ./platform/proof/... ./...

  test:sql:
    desc: 'Cases of SQL, or those of other folders in their form: go tool task test:sql CASES="FOLDER…"'
    cmds:
      - go test ./platform/plan/sqlfile -count 1 -v -run TestCases {{if .CASES}}-args -cases '{{.CASES}}'{{end}} | grep -v -e '^=== ' -e '--- PASS'

  test:packaging:
    desc: Render the chart for Kubernetes and hold it against the schemas, and try the rules for Prometheus
    cmds:
      - sh .ci/packaging.sh

  test:poison:
    desc: Tests of batches and operators with released memory poisoned
    cmds:
      - go test -tags weirpoison ./platform/record/batch/... ./platform/engine/operator/... ./platform/engine/runtime/... ./platform/access/local/...

  test:race:
    desc: Tests with the race detector (needs cgo and a C compiler)
    env: {CGO_ENABLED: '1'}
    cmds:
      - go test -race -timeout 25m ./abi/... ./raftmeta/... ./scheduler/... ./platform/record/batch/... ./platform/engine/runtime/... ./platform/store/... ./platform/engine/worker/...

  test:sdk:
    desc: Tests of the SDKs, and the committed C modules against a rebuild
    cmds:
      - cd sdk/go && go test ./...
      - |
        if command -v clang-19 >/dev/null 2>&1 || [ -n "${CI:-}" ]; then make -C sdk/c check
        else echo "the C modules are not rebuilt and compared: clang-19 is missing"; fi

  test:python:
    desc: Types, style and tests of the SDK for Python, through the sandbox too
    deps: [build, python]
    cmds:
      - sh .ci/python.sh test

  test:typescript:
    desc: Types, style and tests of the SDK for TypeScript, through the sandbox too
    deps: [build, typescript]
    cmds:
      - sh .ci/typescript.sh test

  rust:
    desc: Build the module in Rust that benchmarks run (needs Rust with the target wasm32-unknown-unknown)
    sources: ['sdk/rust/**/*.rs', 'sdk/rust/**/*.toml', '.ci/rust.sh']
    generates: ['bin/rust.wasm']
    cmds:
      - sh .ci/rust.sh build

  test:rust:
    desc: Style, lints, tests and texts of the SDK for Rust
    cmds:
      - sh .ci/rust.sh test

  test:java:
    desc: Lints and tests of the SDK for Java, and the example in Kotlin
    deps: [build]
    cmds:
      - sh .ci/java.sh

  console:
    desc: Build the web console anew, with the API's types (needs Node.js 20 or later)
    dir: web
    cmds:
      - npm ci --no-progress
      - rm -rf src/api/gen && mkdir -p src/api/gen
      - go run ../platform/api/generate -plugin node_modules/.bin/protoc-gen-es -options target=ts -out src/api/gen ../platform/api
      - npm run build

  test:console:
    desc: Types, tests and build of the web console, and its pages in a real browser
    deps: [build]
    cmds:
      - |
        if ! command -v npm >/dev/null 2>&1 && [ -z "${CI:-}" ]; then echo "the console is not tested: Node.js is missing"; exit 0; fi
        go tool task console
        test -z "$(git status --porcelain web)" || [ -z "${CI:-}" ] || { git status --short web; echo 'commit what "go tool task console" writes'; exit 1; }
        cd web && npm run check && npm test
        if command -v chromium >/dev/null 2>&1 || command -v google-chrome >/dev/null 2>&1 || [ -n "${CI:-}" ]; then npm run test:browser
        else echo "the console is not looked at in a browser: Chromium is missing"; fi

  test:release:
    desc: Make a release of a small program and look into archives, packages and images
    dir: platform/packaging/release
    cmds:
      - go vet ./...
      - go test ./...

  test:packages:
    desc: Install Weir's package in a Debian of the test's own, and run it there (as root, with debootstrap)
    deps: [build]
    dir: platform/packaging/release
    cmds:
      - go test -count 1 -timeout 20m -run Debian . -args -weir "{{.ROOT_DIR}}/bin/weir"

  test:compat:
    desc: Hold today's program against the released one, which is built first and kept in bin
    cmds:
      - go test ./platform/proof/compat -count 1 -timeout 20m {{.CLI_ARGS}}

  compat:store:
    desc: Let the released program write anew what the repository keeps of it (platform/proof/compat/testdata/stored)
    cmds:
      - go test ./platform/proof/compat -count 1 -timeout 20m -run Store -args -store

  test:examples:
    desc: Tests of the examples, natively and through their modules
    deps: [build, guests]
    cmds:
      - cd examples/01-flights && go test ./... && ../../bin/weir test .
      - cd examples/02-durations/go && go test ./...
      - cd examples/05-rules && go test ./...
      - cd examples/03-fraud && go vet ./... && go test ./... && ../../bin/weir test .
      - cd examples/03-fraud/remote && go vet ./...
      - cd examples/02-durations && ../../bin/weir test .
      - sh examples/02-durations/c/test.sh

  test:fraud:
    desc: 'The fraud example while the server, workers and its scorer are killed, its alerts compared: task test:fraud PAYMENTS=100000'
    cmds:
      - go test ./platform/proof/e2e -count 1 -timeout 0 -v -run FraudAlerts -args -payments {{.PAYMENTS | default 100000}}

  bench:
    desc: Measure what docs/internals/benchmarks.md reports, in about 12 minutes (nothing else should run)
    deps: [build, python, rust, typescript, 'guests:bench', 'bench:remote']
    cmds:
      - go run ./platform/proof/bench {{.CLI_ARGS}}

  bench:flink:
    desc: 'Measure the queries of examples/06-nexmark here and on Flink, in turns: QUERIES="q5 q9" task bench:flink (needs Java 17 and Maven)'
    deps: [build]
    cmds:
      - sh examples/06-nexmark/flink/compare.sh

  bench:kafka:
    desc: 'From a topic of Kafka to another, here and on Flink with its own connector, in turns (needs Java 17 and Maven)'
    cmds:
      - go run ./platform/proof/bench -only kafka {{.CLI_ARGS}}

  bench:remote:
    desc: Build the server with StateFun's Go SDK that benchmarks call
    dir: platform/proof/sdktest/go
    sources: ['**/*.go', go.mod]
    generates: ['../../../../bin/bench-remote']
    cmds:
      - go build -o ../../../../bin/bench-remote ./bench

  chaos:
    desc: 'Kill a server at random moments and compare with a model: task chaos SEED=1'
    deps: [build, 'guests:bench']
    cmds:
      - go run ./platform/proof/chaos {{if .SEED}}-seed {{.SEED}}{{end}} {{.CLI_ARGS}}

  chaos:cluster:
    desc: 'The same with three controllers and several workers, killed, suspended and cut off from each other, from log and store (as root): task chaos:cluster SEED=1'
    deps: [build, 'guests:bench']
    cmds:
      - go run ./platform/proof/chaos -cluster -records 2000000 {{if .SEED}}-seed {{.SEED}}{{end}} {{.CLI_ARGS}}

  chaos:versions:
    desc: 'The same where every second worker is of an earlier commit: task chaos:versions REV=HEAD~10'
    deps: ['guests:bench']
    requires: {vars: [REV]}
    cmds:
      - rm -rf bin/earlier && mkdir -p bin/earlier
      - git archive {{.REV}} | tar -x -C bin/earlier
      - cd bin/earlier && go build -o ../weir-earlier ./platform/cmd/weir
      - rm -rf bin/earlier
      - go run ./platform/proof/chaos -cluster -records 500000 -faults 12 -other bin/weir-earlier {{if .SEED}}-seed {{.SEED}}{{end}} {{.CLI_ARGS}}

  chaos:functions:
    desc: 'The same with stateful functions, 100 types with 10,000 ids each, half of them at a server: task chaos:functions SEED=1'
    cmds:
      - go run ./platform/proof/chaos -functions 300000 {{if .SEED}}-seed {{.SEED}}{{end}} {{.CLI_ARGS}}

  sim:
    desc: 'A whole cluster in virtual time, one seed or many: task sim SEED=7, task sim SEED=1 SEEDS=1000'
    cmds:
      - go test ./platform/proof/sim -count 1 -timeout 0 -v -run Nothing -args {{if .SEED}}-seed {{.SEED}}{{end}} {{if .SEEDS}}-seeds {{.SEEDS}}{{end}}

  generate:
    desc: Make all generated code anew
    cmds:
      - go generate ./...
      - go run ./abi/abigen -lang go -out sdk/go/internal/abi/abi_gen.go
      - go run ./abi/abigen -lang c -out sdk/c/weir.h
      - go run ./abi/abigen -lang rust -out sdk/rust/src/abi.rs
      - go run ./abi/abigen -lang java -out sdk/java/src/main/java/weir/runtime/Abi.java

  docs:
    desc: Regenerate the CLI, connector and SQL function references, and the benchmark chart
    cmds:
      - go test -count 1 -run 'IsCurrent|AreCurrent|IsUpToDate' . ./platform/record/connector/all ./platform/plan/sql/scalar -args -rewrite

  docs:screenshots:
    desc: Regenerate the console screenshots in docs/images (needs Node.js and Chromium)
    deps: [build]
    dir: web
    cmds:
      - npm ci --no-progress
      - npm run screenshots

  fuzz:
    desc: 'Fuzz every decoder for a while: task fuzz TIME=30s'
    vars: {TIME: '{{.TIME | default "20s"}}'}
    cmds:
      - sh .ci/fuzz.sh {{.TIME}}

  test:fuzz:
    desc: 'The same 1,000 inputs for every decoder, or others: task test:fuzz SEED=7'
    cmds:
      - sh .ci/fuzz.sh 1000x {{.SEED | default 1}}
