# Modules, runtimes and generated files.
version: '3'

tasks:
  guests:
    desc: Build the Wasm modules of the examples and tests
    cmds: # concurrent builds would each compile the standard library
      - task: guests:flights
      - task: guests:durations
      - task: guests:fraud
      - task: guests:bench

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
    desc: Build the Python runtime from the same packages as weir runtime install
    sources: ['sdk/python/base/*', 'sdk/python/src/weir/*.py', 'sdk/c/*.h', '.ci/python.sh', 'platform/tools/runtimes/**/*.go', 'wasmhost/warm.go']
    generates: ['bin/python.wasm']
    cmds:
      - sh .ci/python.sh build

  typescript:
    desc: Build the JavaScript runtime (requires clang 19; the source comes from Debian)
    sources: ['sdk/typescript/base/*', 'sdk/typescript/src/*.js', 'sdk/c/*.h', '.ci/typescript.sh']
    generates: ['bin/javascript.wasm']
    cmds:
      - sh .ci/typescript.sh build

  rust:
    desc: Build the Rust benchmark module (requires the target wasm32-unknown-unknown)
    sources: ['sdk/rust/**/*.rs', 'sdk/rust/**/*.toml', '.ci/rust.sh']
    generates: ['bin/rust.wasm']
    cmds:
      - sh .ci/rust.sh build

  console:
    desc: Rebuild the web console and its API types (requires Node.js 26)
    dir: web
    cmds:
      - npm ci --no-progress
      - rm -rf src/api/gen && mkdir -p src/api/gen
      - go run ../platform/api/generate -plugin node_modules/.bin/protoc-gen-es -options target=ts -out src/api/gen ../platform/api
      - npm run build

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
      - go test -count 1 -run 'IsCurrent|AreCurrent|IsUpToDate' . ./platform/connectors/all ./platform/plan/sql/scalar -args -rewrite

  docs:screenshots:
    desc: Regenerate the console screenshots in docs/images (needs Node.js and Chromium)
    deps: [build]
    dir: web
    cmds:
      - npm ci --no-progress
      - npm run screenshots

  compat:record:
    desc: 'Record the data, job graphs and public surface of a release in .ci/released: task compat:record COMMIT=…'
    requires: {vars: [COMMIT]}
    cmds:
      - go test ./platform/proof/compat -count 1 -timeout 60m -run 'TestRecord(Data|Graphs|Surface)' -args -record {{.COMMIT}}

  compat:store:
    desc: Regenerate platform/proof/compat/testdata/stored with the released versions
    cmds:
      - go test ./platform/proof/compat -count 1 -timeout 20m -run Store -args -store
