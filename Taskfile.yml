version: '3'

# Run `go tool task` to list the tasks.

vars:
  GO_PACKAGES: ./...
  POISONED_PACKAGES: ./platform/record/batch/... ./platform/engine/operator/... ./platform/engine/runtime/... ./platform/tools/local/...
  # The task test:race:long has the packages that take minutes to compile and test with the race detector.
  CONCURRENT_PACKAGES: >-
    ./platform/engine/runtime/barrier ./platform/engine/runtime/exchange/... ./platform/engine/operator/source
    ./platform/control/cluster ./platform/control/storeowner ./platform/topics/checkpointlog ./raftmeta
    ./platform/store/blob/fileblob

env:
  CGO_ENABLED: '0'
  AWS_EC2_METADATA_DISABLED: 'true' # tests must not contact an instance metadata service

includes:
  checks: {taskfile: .ci/tasks/checks.yml, flatten: true}
  artifacts: {taskfile: .ci/tasks/artifacts.yml, flatten: true}
  tests: {taskfile: .ci/tasks/tests.yml, flatten: true}
  suites: {taskfile: .ci/tasks/suites.yml, flatten: true}
  benchmarks: {taskfile: .ci/tasks/benchmarks.yml, flatten: true}

tasks:
  default:
    desc: List the tasks
    silent: true
    cmds:
      - go tool task --list

  # Without -trimpath, so that the build, the demo and the tests share the build cache.
  build:
    desc: Build bin/weir
    run: once
    cmds:
      - go build -tags grpcnotrace -ldflags "-s -w" -o bin/weir ./platform/cmd/weir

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

  precommit:
    desc: 'Check and test what has changed since the upstream branch: task precommit BASE=COMMIT'
    cmds:
      - sh .ci/precommit.sh {{.BASE}}

  test:
    desc: Run the checks, install the test dependencies and run all tests at full size
    cmds:
      - task: checks
      - WEIR_TEST_SIZE=full go tool task test:all
      - task: test:ibis
      - task: test:poison

  nightly:
    desc: Run the long suites with fresh seeds, the tests with third-party tools and the arm64 tests, and report coverage
    cmds:
      - sh .ci/nightly.sh {{.CLI_ARGS}}

  release:
    desc: 'Build the archives, packages and images in dist: task release -- -targets linux/amd64'
    cmds:
      - go -C platform/packaging/release run . -root ../../.. {{.CLI_ARGS}}
