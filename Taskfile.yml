version: '3'

# Run `go tool task` to list the tasks.

vars:
  VERSION:
    sh: git describe --tags --always --dirty 2>/dev/null || echo dev
  GO_PACKAGES: ./...
  POISONED_PACKAGES: ./platform/record/batch/... ./platform/engine/operator/... ./platform/engine/runtime/... ./platform/access/local/...

env:
  CGO_ENABLED: '0'
  AWS_EC2_METADATA_DISABLED: 'true' # tests must not contact an instance metadata service

tasks:
  default:
    desc: List the tasks
    silent: true
    cmds:
      - go tool task --list

  # Without -trimpath, so that the build, the demo and the tests share the build cache.
  build:
    desc: Build bin/weir
    sources: ['**/*.go', 'go.mod', 'go.sum', 'platform/access/cli/sdkbundle/*']
    generates: ['bin/weir']
    cmds:
      - go build -ldflags "-s -w -X main.version={{.VERSION}}" -o bin/weir ./platform/cmd/weir

  release:
    desc: 'Build the archives, packages and images in dist: task release -- -targets linux/amd64'
    cmds:
      - go -C platform/packaging/release run . -root ../../.. {{.CLI_ARGS}}

  demo:
    desc: Start a temporary server with a SQL pipeline and the fraud example
    interactive: true
    cmds:
      - go run ./platform/cmd/weir demo

  demo:flights:
    desc: Run the demo with the flights example
    interactive: true
    cmds:
      - go run ./platform/cmd/weir demo flights

  test:
    desc: Install the test dependencies and run all tests
    deps: ['test:servers', 'test:static']
    cmds:
      - task: test:toolchains
      - task: test:examples
      - task: test:console
      - task: test:packaging

  # Most of these steps use one CPU, so the two lists run concurrently.
  test:toolchains:
    desc: Run the type checkers, the fuzz tests, and the tests of the SDKs and the release tool
    deps: ['test:toolchains:go', 'test:toolchains:others']

  test:toolchains:go:
    internal: true
    cmds:
      - task: test:fuzz
      - task: test:poison
      - task: test:sdk
      - task: test:release

  test:toolchains:others:
    internal: true
    cmds:
      - task: types
      - task: test:python
      - task: test:ibis
      - task: test:rust
      - task: test:java
      - task: test:typescript

  test:servers:
    internal: true
    cmds:
      - task: tools
      - task: guests
      - task: python
      - task: typescript
      - task: released:sdks
      - task: test:go

  # test:servers often waits for downloads and timeouts. These steps use the CPU time that it leaves idle.
  test:static:
    internal: true
    cmds:
      - nice -n 19 go tool task check lint
      - nice -n 19 go build -tags weirpoison {{.POISONED_PACKAGES}}

  tools:
    desc: Install the servers, toolchains and browser that the tests use (Debian only)
    cmds:
      - sh .ci/tools.sh

  check:
    desc: Check formatting and run go vet
    cmds:
      - test -z "$(gofmt -l $(git ls-files '*.go' | grep -v '/gen/'))" || { gofmt -l $(git ls-files '*.go'); echo 'run gofmt -w on these'; exit 1; }
      - go vet {{.GO_PACKAGES}}
      - cd sdk/go && go vet ./...

  lint:
    desc: Run golangci-lint on the lines that changed since the commit in .ci/linted
    cmds:
      - sh .ci/lint.sh {{.CLI_ARGS}}

  types:
    desc: Type-check the Python and C sources (test:console checks the console)
    cmds:
      - |
        if command -v clang-19 >/dev/null 2>&1 || [ -n "${CI:-}" ]; then sh .ci/types.sh
        else echo "types of Python and C are not checked: clang-19 is missing"; fi

  guests:
    desc: Build the Wasm modules of the examples and tests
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
    desc: Build the benchmark function as a Wasm module and as a native program
    dir: sdk/go
    sources: ['**/*.go']
    generates: ['../../bin/bench.wasm', '../../bin/bench-native']
    cmds:
      - mkdir -p ../../bin
      - GOOS=wasip1 GOARCH=wasm go build -buildmode=c-shared -trimpath -ldflags '-s -w' -o ../../bin/bench.wasm ./internal/benchguest
      - go build -o ../../bin/bench-native ./internal/benchguest

  python:
    desc: Build the Python runtime (requires Python 3.11; the source comes from Debian)
    sources: ['sdk/python/base/*', 'sdk/python/src/weir/*.py', 'sdk/c/*.h', '.ci/python.sh', 'wasmhost/warm.go']
    generates: ['bin/python.wasm']
    cmds:
      - sh .ci/python.sh build

  typescript:
    desc: Build the JavaScript runtime (requires clang 19; the source comes from Debian)
    sources: ['sdk/typescript/base/*', 'sdk/typescript/src/*.js', 'sdk/c/*.h', '.ci/typescript.sh']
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
    desc: Run the Go tests of the platform
    cmds:
      # The tests mostly wait, so run one more package than there are CPUs, and start the slowest first.
      # The check task runs go vet.
      - go test -vet=off -p {{add numCPU 1}} -timeout 60m {{.CLI_ARGS}} ./platform/proof/... ./...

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
    desc: Run tests with the race detector (requires cgo and a C compiler)
    env: {CGO_ENABLED: '1'}
    cmds:
      - go test -race -timeout 25m ./abi/... ./raftmeta/... ./scheduler/... ./platform/record/batch/... ./platform/engine/runtime/... ./platform/store/... ./platform/engine/worker/...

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

  test:ibis:suite:
    desc: Run Ibis's own backend tests against Weir, and print how many pass
    deps: [build]
    cmds:
      - sh .ci/ibis.sh suite {{.CLI_ARGS}}

  test:typescript:
    desc: Type-check, lint and test the TypeScript SDK
    deps: [build, typescript]
    cmds:
      - sh .ci/typescript.sh test

  test:libraries:
    desc: Compare 25 popular packages per language inside and outside the sandbox (downloads them from PyPI and npm)
    cmds:
      - task: test:python
      - task: test:typescript
      - cd sdk/python && ../../bin/python-sdk/bin/pytest -q -p no:cacheprovider tests/compare_packages.py
      - bin/typescript/node_modules/.bin/node --test sdk/typescript/test/compare-packages.ts

  rust:
    desc: Build the Rust benchmark module (requires the target wasm32-unknown-unknown)
    sources: ['sdk/rust/**/*.rs', 'sdk/rust/**/*.toml', '.ci/rust.sh']
    generates: ['bin/rust.wasm']
    cmds:
      - sh .ci/rust.sh build

  test:rust:
    desc: Lint and test the Rust SDK
    cmds:
      - sh .ci/rust.sh test

  test:java:
    desc: Lint and test the Java SDK and the Kotlin example
    deps: [build]
    cmds:
      - sh .ci/java.sh

  console:
    desc: Rebuild the web console and its API types (requires Node.js 20 or later)
    dir: web
    cmds:
      - npm ci --no-progress
      - rm -rf src/api/gen && mkdir -p src/api/gen
      - go run ../platform/api/generate -plugin node_modules/.bin/protoc-gen-es -options target=ts -out src/api/gen ../platform/api
      - npm run build

  test:console:
    desc: Type-check, build and test the web console, including in a browser
    deps: [build]
    cmds:
      - |
        if ! command -v npm >/dev/null 2>&1 && [ -z "${CI:-}" ]; then echo "the console is not tested: Node.js is missing"; exit 0; fi
        go tool task console
        test -z "$(git status --porcelain web)" || [ -z "${CI:-}" ] || { git status --short web; echo 'commit what "go tool task console" writes'; exit 1; }
        cd web && npm run check && npm test
        if command -v chromium >/dev/null 2>&1 || command -v google-chrome >/dev/null 2>&1 || [ -n "${CI:-}" ]; then npm run test:browser
        else echo "the console is not tested in a browser: Chromium is missing"; fi

  test:release:
    desc: Build a release of a small program and inspect its archives, packages and images
    dir: platform/packaging/release
    cmds:
      - go vet ./...
      - go test ./...

  test:packages:
    desc: Install and run the Debian package in a chroot (requires root and debootstrap)
    deps: [build]
    dir: platform/packaging/release
    cmds:
      - go test -count 1 -timeout 20m -run Debian . -args -weir "{{.ROOT_DIR}}/bin/weir"

  test:compat:
    desc: Test compatibility with all released versions, which are built and cached in bin
    deps: [python, typescript]
    cmds:
      - go test ./platform/proof/compat -count 1 -timeout 60m {{.CLI_ARGS}} -args -all-releases
      - for commit in $(tail -n +2 .ci/released); do sh .ci/released-sdks.sh "$commit"; done
      - go test ./sdk/conformance -count 1 -timeout 60m -run Released -args -all-releases

  compat:record:
    desc: 'Record the data, job graphs and public surface of a release in .ci/released: task compat:record COMMIT=…'
    requires: {vars: [COMMIT]}
    cmds:
      - go test ./platform/proof/compat -count 1 -timeout 60m -run 'TestRecord(Data|Surface)' -args -record {{.COMMIT}}

  compat:store:
    desc: Regenerate platform/proof/compat/testdata/stored with the released versions
    cmds:
      - go test ./platform/proof/compat -count 1 -timeout 20m -run Store -args -store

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

  test:fraud:
    desc: 'Run the fraud example while its processes are killed, and check its alerts: task test:fraud PAYMENTS=100000'
    cmds:
      - go test ./platform/proof/e2e -count 1 -timeout 0 -v -run FraudAlerts -args -payments {{.PAYMENTS | default 100000}}

  test:cdc:
    desc: 'Run the CDC tests with kills, pauses and random DDL at full size (requires PostgreSQL and MariaDB): task test:cdc SEED=1'
    cmds:
      - go test ./platform/proof/e2e -count 1 -timeout 0 -run 'WholeTransactions|RandomDDL|QuietSource' -args -cdc-full -cdc-seed {{.SEED | default 1}}

  test:postgres:
    desc: Test the PostgreSQL connector through PgBouncer and a failover (requires pgbouncer and micromamba)
    env: {WEIR_POSTGRES17: '{{.WEIR_POSTGRES17 | default "/tmp/weir-postgres17/bin"}}'} # the user postgres must be able to read it
    cmds:
      - test -x "$WEIR_POSTGRES17/initdb" || micromamba create --yes --quiet --prefix "$(dirname "$WEIR_POSTGRES17")" --channel conda-forge postgresql=17
      - go test ./platform/record/connector/postgres -count 1 -v -run 'PgBouncer|AfterAFailover'

  test:kafka:restore:
    desc: Test that the Kafka sink detects a broker that was restored from older data (requires Java and Maven)
    cmds:
      - go test ./platform/record/connector/kafka -count 1 -run TestARestoredBrokerIsDetected -args -restore-broker

  test:hdfs:
    desc: Test checkpoints and files against Hadoop's mini cluster (requires Java and Maven)
    env: {WEIR_TEST_HDFS: '1'}
    cmds:
      - go test ./platform/store/blob/hdfs ./platform/proof/e2e -p 1 -count 1 -run HDFS

  test:yarn:
    desc: Test the YARN provider against Hadoop's mini cluster, with killed containers (requires Java and Maven)
    env: {WEIR_TEST_YARN: '1'}
    cmds:
      - go test ./platform/proof/e2e -count 1 -run YARN

  test:bootstrap:
    desc: 'Bootstrap the state of an aggregation and check every key: task test:bootstrap KEYS=10000000'
    cmds:
      - go test ./platform/proof/e2e -count 1 -v -run BootstrappedAggregates -args -bootstrap-keys {{.KEYS | default 10000000}}

  test:subscribers:
    desc: 'Check the subscribers of a view through kills, a rescale and a backfill: task test:subscribers SUBSCRIBERS=2000'
    cmds:
      - go test ./platform/proof/e2e -count 1 -v -run SubscribersAndReaders -args -subscribers {{.SUBSCRIBERS | default 2000}}

  bench:
    desc: Run the benchmarks of docs/internals/benchmarks.md (about 12 minutes on an idle machine)
    deps: [build, 'guests:bench', 'bench:remote']
    cmds:
      - go run ./platform/proof/bench {{.CLI_ARGS}}

  bench:latency:
    desc: 'Measure the latency of exactly-once output, next to a 1 s checkpoint interval: task bench:latency -- -duration 30s'
    deps: ['guests:bench']
    cmds:
      - go run ./platform/proof/bench -only commits {{.CLI_ARGS}}

  bench:restate:
    desc: Compare the latency of committed function calls with Restate (requires Node.js)
    deps: ['guests:bench']
    cmds:
      - npm install --prefix platform/proof/bench/restate --ignore-scripts --no-package-lock --no-audit --no-progress
      - go run ./platform/proof/bench -only restate {{.CLI_ARGS}}

  bench:flink:
    desc: 'Run the Nexmark queries on Weir and Flink alternately: QUERIES="q5 q9" task bench:flink (requires Java 17 and Maven)'
    deps: [build]
    cmds:
      - sh examples/06-nexmark/flink/compare.sh

  bench:dbsp:
    desc: 'Run stateful Nexmark queries on Weir and DBSP alternately: QUERIES="q4 q9" task bench:dbsp (requires Rust)'
    deps: [build]
    dir: examples/06-nexmark/dbsp
    cmds:
      - cargo build --release --locked
      - sh compare.sh

  bench:tpc:
    desc: 'Compare results and CPU time with DuckDB on TPC-H or TPC-DS: task bench:tpc -- tpch --scale 1'
    deps: [build, 'bench:tpc:duckdb']
    cmds:
      - bin/tpc/venv/bin/python platform/proof/bench/tpc/compare.py {{.CLI_ARGS | default "tpch"}}

  bench:tpc:views:
    desc: 'Maintain the TPC-H queries as materialized views, and compare them with DuckDB: task bench:tpc:views -- --only 9'
    deps: [build, 'bench:tpc:duckdb']
    cmds:
      - bin/tpc/venv/bin/python platform/proof/bench/tpc/views.py {{.CLI_ARGS}}

  bench:tpc:duckdb:
    internal: true
    cmds:
      - python3 -m venv bin/tpc/venv
      - bin/tpc/venv/bin/pip install --quiet --disable-pip-version-check duckdb==1.5.5 duckdb-extension-tpch==1.5.5 duckdb-extension-tpcds==1.5.5

  bench:endtoend:
    desc: 'Compare the CPU time of JSON in, SQL and JSON out with DuckDB and Flink: task bench:endtoend -- bin/weir OTHER-BUILD'
    deps: [build]
    cmds:
      - python3 -m venv bin/endtoend/venv
      - bin/endtoend/venv/bin/pip install --quiet --disable-pip-version-check duckdb==1.5.5 confluent-kafka==2.16.2
      - bin/endtoend/venv/bin/python platform/proof/bench/endtoend/compare.py {{.CLI_ARGS}}

  bench:kafka:
    desc: Benchmark a Kafka-to-Kafka pipeline on Weir and Flink alternately (requires Java 17 and Maven)
    cmds:
      - go run ./platform/proof/bench -only kafka {{.CLI_ARGS}}

  bench:cdc:
    desc: Compare PostgreSQL CDC with Flink CDC, and measure its latency (requires Linux, PostgreSQL, Java 17 and Maven)
    cmds:
      - mvn -B -q -f platform/proof/bench/flinkcdc package
      - go test ./platform/proof/e2e -run '^$' -bench 'CDC$' -benchtime 1x -timeout 30m
      - go test ./platform/proof/e2e -run '^$' -bench CDCLatency -benchtime 20000x

  bench:lookups:
    desc: Measure the server's CPU time per view lookup, and PostgreSQL's per prepared lookup (requires Linux and PostgreSQL)
    cmds:
      - go test ./platform/proof/e2e -run '^$' -bench Lookups -benchtime 50000x

  bench:guests:
    desc: 'Compare the CPU time of guests with the latest release and with Wasmtime: task bench:guests -- go python'
    deps: [python, rust, typescript, 'guests:bench']
    cmds:
      - task: released:sdks
      - go build -o bin/guests/ ./platform/proof/bench/guests/...
      - cp -r platform/proof/bench/guests/replay bin/released-sdks/
      - go -C bin/released-sdks build -o bin/guests/ ./replay
      - GOOS=wasip1 GOARCH=wasm go -C bin/released-sdks/sdk/go build -buildmode=c-shared -o ../../bin/bench.wasm ./internal/benchguest
      - python3 -m venv bin/guests/venv
      - bin/guests/venv/bin/pip install --quiet --disable-pip-version-check wasmtime==50.0.1
      - bin/guests/venv/bin/python platform/proof/bench/guests/compare.py {{.CLI_ARGS}}

  bench:await:
    desc: Measure a Python function that calls a slow endpoint, and the memory of suspended workflows (requires Linux)
    deps: [python]
    cmds:
      - go test ./platform/proof/e2e -run '^$' -bench 'Endpoint|SuspendedWorkflows' -benchtime 1x

  bench:state:
    desc: 'Benchmark state far larger than a worker limited to 1 GiB: task bench:state -- -state 30720'
    deps: [build]
    cmds:
      - go run ./platform/proof/memory {{.CLI_ARGS}} state

  test:memory:
    desc: Run expensive queries and pipelines on a server limited to 1 GiB (about 5 minutes)
    deps: [build]
    cmds:
      - go run ./platform/proof/memory {{.CLI_ARGS}} expensive

  test:churn:
    desc: Check that the controller's load and the live segments do not grow with state (about 35 minutes)
    deps: [build]
    cmds:
      - go run ./platform/proof/memory {{.CLI_ARGS}} churn

  test:backlog:
    desc: 'Copy a backlog of 5 GiB on a server limited to 1 GiB: task test:backlog -- -kafka HOST:PORT -database URL'
    deps: [build]
    cmds:
      - go run ./platform/proof/memory -state 5120 {{.CLI_ARGS}} backlog

  test:parallelism:
    desc: Run a pipeline with parallelism 256 on four workers
    deps: [build]
    cmds:
      - go run ./platform/proof/memory {{.CLI_ARGS}} parallelism

  bench:remote:
    desc: Build the remote function server that the benchmarks call
    dir: platform/proof/sdktest/go
    sources: ['**/*.go', go.mod]
    generates: ['../../../../bin/bench-remote']
    cmds:
      - go build -o ../../../../bin/bench-remote ./bench

  chaos:
    desc: 'Kill a server at random times and compare the output with a model: task chaos SEED=1'
    deps: [build, 'guests:bench']
    cmds:
      - go run ./platform/proof/chaos {{if .SEED}}-seed {{.SEED}}{{end}} {{.CLI_ARGS}}

  chaos:cluster:
    desc: 'Run the chaos test on a cluster, with kills, pauses and network partitions (requires root): task chaos:cluster SEED=1'
    deps: [build, 'guests:bench']
    cmds:
      - go run ./platform/proof/chaos -cluster -records 2000000 {{if .SEED}}-seed {{.SEED}}{{end}} {{.CLI_ARGS}}

  chaos:power:
    desc: 'Cut the power of a single node, on ext4 and on a stricter file system (requires root): task chaos:power CUTS=200'
    vars: {TEST: 'go test ./platform/proof/e2e -count 1 -timeout 0 -v -run PowerCuts -args -power-cuts {{.CUTS | default 200}}'}
    cmds:
      - '{{.TEST}} -power-cut-ext4 {{.CLI_ARGS}}'
      - '{{.TEST}} {{.CLI_ARGS}}'

  chaos:versions:
    desc: 'Run the cluster chaos test with half of the workers at an earlier commit: task chaos:versions REV=HEAD~10'
    deps: ['guests:bench']
    requires: {vars: [REV]}
    cmds:
      - rm -rf bin/earlier && mkdir -p bin/earlier
      - git archive {{.REV}} | tar -x -C bin/earlier
      - cd bin/earlier && go build -o ../weir-earlier ./platform/cmd/weir
      - rm -rf bin/earlier
      - go run ./platform/proof/chaos -cluster -records 500000 -faults 12 -other bin/weir-earlier {{if .SEED}}-seed {{.SEED}}{{end}} {{.CLI_ARGS}}

  chaos:functions:
    desc: 'Run the chaos test with embedded and remote stateful functions: task chaos:functions SEED=1'
    cmds:
      - go run ./platform/proof/chaos -functions 300000 {{if .SEED}}-seed {{.SEED}}{{end}} {{.CLI_ARGS}}

  test:edits:
    desc: 'Edit running queries at random and compare their results with fresh runs: task test:edits SEEDS=100'
    cmds:
      - go test ./platform/server -count 1 -timeout 0 -run RandomEdits -args -edit-seeds {{.SEEDS | default 30}}

  sandbox:
    desc: Compare the sandbox with native code and with an interpreter (about 10 minutes; requires clang 19)
    cmds:
      - go test ./platform/proof/sandbox -count 1 -timeout 0 -coverpkg ./wasmhost/rewrite -args -full

  sim:
    desc: 'Simulate a cluster in virtual time: task sim SEED=7, or task sim SEED=1 SEEDS=1000'
    cmds:
      - go test ./platform/proof/sim -count 1 -timeout 0 -v -run Nothing -args {{if .SEED}}-seed {{.SEED}}{{end}} {{if .SEEDS}}-seeds {{.SEEDS}}{{end}}

  generate:
    desc: Regenerate all generated code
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
    desc: 'Run every fuzz target with coverage guidance: task fuzz TIME=30s'
    vars: {TIME: '{{.TIME | default "20s"}}'}
    cmds:
      - sh .ci/fuzz.sh {{.TIME}}

  test:fuzz:
    desc: 'Run every fuzz target on 1,000 seeded inputs: task test:fuzz SEED=7'
    cmds:
      - sh .ci/fuzz.sh 1000x {{.SEED | default 1}}
