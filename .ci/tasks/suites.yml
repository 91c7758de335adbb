# Long test suites, and tests that require other servers or tools.
version: '3'

tasks:
  test:ibis:suite:
    desc: Run Ibis's own backend tests against Weir, and print how many pass
    deps: [build]
    cmds:
      - sh .ci/ibis.sh suite {{.CLI_ARGS}}

  test:ibis:generated:
    desc: Install the Ibis backend in a new environment, and compare generated expressions with Ibis's DuckDB backend
    deps: [build]
    cmds:
      - SEED={{.SEED | default 0}} sh .ci/ibis.sh generated {{.CLI_ARGS}}

  test:onnx:
    desc: 'Compare newly trained models with ONNX Runtime (requires micromamba): task test:onnx SEED=1 ROUNDS=20'
    deps: ['onnx:peers']
    cmds:
      - rm -rf bin/onnx/models
      - bin/onnx/env/bin/python platform/store/modules/onnx/testdata/generate.py bin/onnx/models {{.SEED | default 1}} {{.ROUNDS | default 20}}
      - go test ./platform/store/modules/onnx -count 1 -run ONNXRuntime -args -models "$PWD/bin/onnx/models"

  onnx:peers:
    internal: true
    cmds:
      # ONNX Runtime has no build for Python 3.15, and PyTorch's Linux wheels require CUDA.
      - test -x bin/onnx/env/bin/python || micromamba create --yes --quiet --prefix ./bin/onnx/env --channel conda-forge python=3.14 pytorch-cpu pip
      - bin/onnx/env/bin/python -m pip install --quiet --disable-pip-version-check lightgbm==4.7.0 onnx==1.24.0 onnxmltools==1.16.0 onnxruntime==1.32.0 onnxscript==0.7.2 pandas==3.1.2 scikit-learn==1.10.0 skl2onnx==1.21.0 xgboost-cpu==3.5.1

  test:dbt:
    desc: Test the dbt adapter, including the basic suite of dbt-tests-adapter (downloads dbt from PyPI)
    deps: [build]
    cmds:
      - sh .ci/dbt.sh {{.CLI_ARGS}}

  test:libraries:
    desc: Compare 27 popular packages per language inside and outside the sandbox (downloads them from PyPI and npm)
    cmds:
      - task: test:python
      - task: test:typescript
      - cd sdk/python && ../../bin/python-sdk/bin/pytest -q -p no:cacheprovider tests/compare_packages.py
      - node --test sdk/typescript/test/compare-packages.ts

  test:superset:
    desc: Compare Apache Superset's charts over Weir and PostgreSQL (downloads it from PyPI)
    cmds:
      - sh .ci/superset.sh
      - go test ./platform/protocol/pgwire -count 1 -timeout 20m -v -run Superset -args -superset "{{.ROOT_DIR}}/bin/superset/bin/python"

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
      - go test ./platform/proof/compat -count 1 -timeout 60m {{.CLI_ARGS}} -args -all-releases -routes
      - go test ./platform/proof/e2e -count 1 -run UpgradeAfterAPowerCut -args -power-cut-release "$PWD/bin/released-$(tail -n 1 .ci/released | cut -c 1-7)/weir"
      - for commit in $(tail -n +2 .ci/released); do sh .ci/released-sdks.sh "$commit"; done
      - go test ./sdk/conformance -count 1 -timeout 60m -run Released -args -all-releases

  test:fraud:
    desc: 'Run the fraud example while its processes are killed, and check its alerts: task test:fraud PAYMENTS=100000'
    env: {WEIR_TEST_SIZE: full}
    cmds:
      - go test ./platform/proof/e2e -count 1 -timeout 0 -v -run FraudAlerts -args -payments {{.PAYMENTS | default 100000}}

  test:verify:
    desc: 'Verify and repair a PostgreSQL table with a million rows, through 20 kills: task test:verify ROWS=100000 KILLS=5'
    cmds:
      - go test ./platform/proof/e2e -count 1 -timeout 0 -v -run VerifyRepairs -args -verify-rows {{.ROWS | default 1000000}} -verify-kills {{.KILLS | default 20}}

  test:cdc:
    desc: 'Run the CDC tests with kills, pauses and random DDL at full size (requires PostgreSQL and MariaDB): task test:cdc SEED=1'
    env: {WEIR_TEST_SIZE: full}
    cmds:
      - go test ./platform/proof/e2e -count 1 -timeout 0 -run 'WholeTransactions|RandomDDL|QuietSource' -args -cdc-full -cdc-seed {{.SEED | default 1}}
      - go test ./platform/connectors/mysql -count 1 -timeout 0 -run GeneratedFailovers -args -histories 200

  test:postgres:
    desc: Test the PostgreSQL connector through PgBouncer and a failover (requires pgbouncer and micromamba)
    env: {WEIR_POSTGRES17: '{{.WEIR_POSTGRES17 | default "/tmp/weir-postgres17/bin"}}'} # the user postgres must be able to read it
    cmds:
      - test -x "$WEIR_POSTGRES17/initdb" || micromamba create --yes --quiet --prefix "$(dirname "$WEIR_POSTGRES17")" --channel conda-forge postgresql=17
      - go test ./platform/connectors/postgres -count 1 -v -run 'PgBouncer|AfterAFailover'

  # CI tests the other end of each range: PostgreSQL 15, MySQL 8.4, MariaDB 10.11 and the embedded NATS.
  test:versions:
    desc: Test the oldest and the newest supported version of each server (requires root, micromamba and debootstrap)
    cmds:
      - go test ./platform/connectors/postgres ./platform/connectors/mysql ./platform/connectors/nats -count 1
      - task: test:postgres:versions
      - task: test:mysql:versions
      - task: test:mariadb:versions
      - task: test:nats:versions

  test:postgres:versions:
    desc: Test the PostgreSQL connectors with the newest supported version (requires micromamba)
    vars: {PREFIX: /tmp/weir-postgres18} # the user postgres must be able to read it
    cmds:
      - test -x {{.PREFIX}}/bin/initdb || micromamba create --yes --quiet --prefix {{.PREFIX}} --channel conda-forge postgresql=18
      - PATH={{.PREFIX}}/bin:$PATH go test ./platform/connectors/postgres -count 1

  test:mysql:versions:
    desc: Test the MySQL connectors with the newest supported version (requires micromamba)
    vars: {PREFIX: /tmp/weir-mysql9}
    env: {WEIR_MYSQLD: '{{.PREFIX}}/bin/mysqld', WEIR_MYSQLD_FLAGS: --gtid-mode=ON --enforce-gtid-consistency=ON}
    cmds:
      - test -x {{.PREFIX}}/bin/mysqld || micromamba create --yes --quiet --prefix {{.PREFIX}} --channel conda-forge mysql-server=9.6
      - go test ./platform/connectors/mysql -count 1

  test:mariadb:versions:
    desc: Test the MySQL connectors with MariaDB 11.8, the newest supported version (requires root and debootstrap)
    cmds:
      - sh .ci/mariadb.sh trixie

  test:nats:versions:
    desc: Test the NATS connectors and topics with their oldest supported server versions
    cmds:
      - GOBIN=/tmp/weir-nats2.14 go install github.com/nats-io/nats-server/v2@v2.14.0
      - WEIR_TEST_NATS_SERVER=/tmp/weir-nats2.14/nats-server go test ./platform/connectors/nats -count 1
      - sh .ci/nats.sh v2.15.0 ./platform/topics/jetstream

  test:topologies:
    desc: 'Run mirrors with random DML, DDL, topologies and failovers (requires MariaDB and the tools of test:postgres): task test:topologies ROUNDS=20'
    deps: [test:postgres]
    env: {WEIR_TEST_SIZE: full, WEIR_TEST_SEED: '{{.SEED | default "random"}}', WEIR_POSTGRES17: '{{.WEIR_POSTGRES17 | default "/tmp/weir-postgres17/bin"}}'}
    cmds:
      - go test ./platform/proof/e2e -count {{.ROUNDS | default 20}} -timeout 0 -run RandomTopology -args -cdc-full

  test:projects:
    desc: 'Edit and roll back generated projects of 20 objects while the server is killed: task test:projects ROUNDS=60'
    env: {WEIR_TEST_SIZE: full, WEIR_TEST_SEED: '{{.SEED | default "random"}}'}
    cmds:
      - go test ./platform/proof/e2e -count {{.ROUNDS | default 10}} -timeout 0 -run EditedProjects

  test:kafka:restore:
    desc: Test that the Kafka sink detects a broker that was restored from older data (requires Java and Maven)
    cmds:
      - go test ./platform/connectors/kafka -count 1 -run TestARestoredBrokerIsDetected -args -restore-broker

  test:hdfs:
    desc: Test checkpoints and files against Hadoop's mini cluster (requires Java and Maven)
    env: {WEIR_TEST_HDFS: '1'}
    cmds:
      - go test ./platform/store/blob/hdfs ./platform/connectors/file ./platform/proof/e2e -p 1 -count 1 -run HDFS

  test:yarn:
    desc: Test the YARN provider against Hadoop's mini cluster, with killed containers (requires Java and Maven)
    env: {WEIR_TEST_YARN: '1'}
    cmds:
      - go test ./platform/tools/provision ./platform/proof/e2e -p 1 -count 1 -run YARN

  test:kerberos:
    desc: Test Kafka, HDFS and YARN against a KDC, with expiring tickets (requires Java, Maven, krb5-kdc and krb5-admin-server)
    env: {WEIR_TEST_KERBEROS: '1'}
    cmds:
      - go test ./platform/base/kerberos ./platform/connectors/kafka ./platform/connectors/file ./platform/tools/provision
        -p 1 -count 1 -run Kerberos

  test:reporters:
    desc: Test the Ganglia reporter and the JMX bridge (requires ganglia-monitor and a JDK)
    env: {WEIR_TEST_REPORTERS: '1'}
    cmds:
      - go test ./platform/base/metrics/push -count 1 -run 'Ganglia|JMX'

  test:tiering:
    desc: Backfill a tiered topic of 5 GB through kills, and cut the power of a node with tiered topics
    cmds:
      - go test ./platform/proof/e2e -count 1 -timeout 0 -v -run TestTiered -args -tiered-mb 5000 -tiered-local-mb 100 -tiered-kills 10
      - go test ./platform/proof/e2e -count 1 -timeout 0 -v -run '^TestPowerCuts$' -args -power-cut-tiered -power-cuts {{.CUTS | default 60}}

  test:bootstrap:
    desc: 'Bootstrap the state of an aggregation and check every key: task test:bootstrap KEYS=10000000'
    env: {WEIR_TEST_SIZE: full}
    cmds:
      - go test ./platform/proof/e2e -count 1 -v -run BootstrappedAggregates -args -bootstrap-keys {{.KEYS | default 10000000}}

  test:subscribers:
    desc: 'Check the subscribers of a view through kills, a rescale and a backfill: task test:subscribers SUBSCRIBERS=2000'
    env: {WEIR_TEST_SIZE: full}
    cmds:
      - go test ./platform/proof/e2e -count 1 -v -run SubscribersAndReaders -args -subscribers {{.SUBSCRIBERS | default 2000}}

  test:memory:
    desc: Run expensive queries and pipelines on a server limited to 1 GiB (about 5 minutes)
    deps: [build]
    cmds:
      - go run ./platform/proof/memory {{.CLI_ARGS}} expensive

  test:clients:
    desc: Hold 1,000 stalled or slow clients on each route of a server limited to 512 MiB (about 10 minutes)
    cmds:
      - go test ./platform/proof/e2e -count 1 -timeout 1h -v -run StalledClients -args -stalled-clients 1000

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

  chaos:three:
    desc: 'Run the cluster chaos test on three servers, with lost disks and power cuts (requires root): task chaos:three SEED=1'
    deps: [build, 'guests:bench']
    cmds:
      - go run ./platform/proof/chaos -cluster -three-servers {{if .SEED}}-seed {{.SEED}}{{end}} {{.CLI_ARGS}}

  chaos:power:
    desc: 'Cut the power of a single node, on ext4 and on a stricter file system (requires root): task chaos:power CUTS=200'
    vars: {TEST: 'go test ./platform/proof/e2e -count 1 -timeout 0 -v -run PowerCuts -args -power-cuts {{.CUTS | default 200}}'}
    cmds:
      - '{{.TEST}} -power-cut-ext4 {{.CLI_ARGS}}'
      - '{{.TEST}} {{.CLI_ARGS}}'

  chaos:power:three:
    desc: 'Cut the power of three servers, and check every acknowledged write (requires root): task chaos:power:three CUTS=200'
    cmds:
      - go test ./platform/proof/e2e -count 1 -timeout 0 -v -run PowerCutsLoseNo -args -power-cut-three -power-cuts {{.CUTS | default 200}}

  chaos:soak:
    desc: 'Pause and kill three servers with tiered topics, stacked views and workflows (requires root): task chaos:soak TIME=1h'
    env: {WEIR_TEST_SEED: '{{.SEED | default "random"}}'}
    cmds:
      - go test ./platform/proof/e2e -count 1 -timeout 0 -v -run ThreeServersSoak -args -soak {{.TIME | default "1h"}}

  chaos:disk:
    desc: 'Damage a file of one server, or let its writes fail, on one server and on three (requires strace): task chaos:disk SEEDS=200'
    env: {WEIR_TEST_SEED: '{{.SEED | default "random"}}'}
    cmds:
      - go test ./platform/proof/e2e -count 1 -timeout 0 -v -run TestDiskFaults -args -disk-fault-seeds {{.SEEDS | default 200}}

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
    desc: 'Edit running queries at random and compare their results with fresh runs: task test:edits SEEDS=100 TIME=30m'
    env: {WEIR_TEST_SEED: '{{.SEED | default "random"}}'}
    cmds:
      - WEIR_TEST_SIZE=full go test ./platform/server -count 1 -timeout 0 -run RandomEdits -args -edit-seeds {{.SEEDS | default 30}}
      - go test ./platform/service/pipelines/deploy -count 1 -timeout 0 -run GeneratedEdits -args -search 1m
      - go test ./platform/proof/optionedits -count 1 -timeout 0 -run ModuleFiles -args -search 20s
      - go test ./platform/proof/optionedits -count 1 -timeout 0 -run EditedScripts -args -concurrent 16 -search {{.TIME | default "10m"}} {{.CLI_ARGS}}

  test:pipelines:
    desc: 'Run generated pipelines on a worker and on a server, each for some time: task test:pipelines TIME=30m SEED=1'
    env: {WEIR_TEST_SEED: '{{.SEED | default "random"}}'}
    cmds:
      - go test ./platform/proof/metamorphic -count 1 -timeout 0 -v -run PipelinesOn -args -search {{.TIME | default "10m"}} {{.CLI_ARGS}}

  test:planning:
    desc: Grow every dimension of a script a hundredfold, and check the cost of planning
    cmds:
      - go test ./platform/plan/sqlfile -count 1 -run PlanningGrows -args -hundredfold

  test:boundaries:
    desc: Send generated values through every format and connector, including the slow servers and MySQL
    cmds:
      - go test ./platform/proof/boundaries -count 1 -timeout 90m -seeds 20
      - go test ./platform/proof/boundaries/expressions -count 1 -seeds 50
      - WEIR_MYSQLD="{{.ROOT_DIR}}/bin/mysql-server/bin/mysqld" go test ./platform/proof/boundaries -count 1 -timeout 30m -seeds 10 -run 'MySQL|(Exactly|Scenarios)/.*mysql'

  test:flink:
    desc: Compare scalar functions and operators with Flink, with a fixed seed (requires Java and Maven)
    cmds:
      - WEIR_TEST_SEED= go test ./platform/proof/boundaries/expressions -count 1 -timeout 20m -run Flink -flink

  test:model:
    desc: 'Compare the expected results of the generated pipelines with DuckDB: task test:model SEED=1'
    env: {WEIR_TEST_SEED: '{{.SEED | default "random"}}'}
    cmds:
      - python3 -m venv bin/duckdb
      - bin/duckdb/bin/pip install --quiet --disable-pip-version-check duckdb==2.0.1
      - go test ./platform/proof/metamorphic -count 1 -v -run DuckDB -args -duckdb "{{.ROOT_DIR}}/bin/duckdb/bin/python" {{.CLI_ARGS}}

  sandbox:
    desc: Compare the sandbox with native code and with an interpreter (about 10 minutes; requires clang 19)
    cmds:
      - go test ./platform/proof/sandbox -count 1 -timeout 0 -coverpkg ./wasmhost/rewrite -args -full

  sim:
    desc: 'Simulate a cluster in virtual time: task sim SEED=7, or task sim SEED=1 SEEDS=1000'
    cmds:
      - go test ./platform/proof/sim -count 1 -timeout 0 -v -run Nothing -args {{if .SEED}}-seed {{.SEED}}{{end}} {{if .SEEDS}}-seeds {{.SEEDS}}{{end}}

  fuzz:
    desc: 'Run every fuzz target with coverage guidance: task fuzz TIME=30s'
    vars: {TIME: '{{.TIME | default "20s"}}'}
    cmds:
      - sh .ci/fuzz.sh {{.TIME}}

  test:race:long:
    desc: Test the server, the PostgreSQL port, the task runtime, sinks, state on disk, views, the controller and topics with the race detector (requires a C compiler)
    cmds:
      # The tests of control/wakeup are omitted, because they provoke races inside nats.go.
      - >-
        CGO_ENABLED=1 go test -tags light -vet=off -race -timeout 30m ./platform/engine/runtime ./platform/engine/worker
        ./platform/engine/operator/sink ./platform/control/agent ./platform/control/controller ./platform/topics/jetstream
        ./platform/topics/embednats/... ./platform/store/state/disk ./platform/service/views/...
      # The skipped test requires a throughput that the race detector prevents.
      - CGO_ENABLED=1 go test -vet=off -race -timeout 90m -skip TestAPipelineScalesUpWhileItLagsAndDownAfterward ./platform/server ./platform/protocol/pgwire

  test:console:connections:
    desc: Test the console's connection form against Kafka and MySQL (requires Chromium, Java and Maven)
    deps: [build]
    dir: web
    env: {WEIR_ALL_CONNECTIONS: '1'}
    cmds:
      - npm ci --no-progress
      - node --test browser/connections.test.mjs

  test:social:
    desc: Test the social network example in a browser (requires Chromium)
    deps: [build]
    dir: web
    cmds:
      - npm ci --no-progress
      - node --test examples/social.test.mjs

  test:arm64:
    desc: Run the sandbox and codec tests for arm64 (requires qemu-user on other machines)
    cmds:
      - sh .ci/arm64.sh {{.CLI_ARGS}}

  coverage:
    desc: Run the Go tests with fresh seeds, and write their coverage across packages to bin/coverage
    cmds:
      - sh .ci/coverage.sh {{.CLI_ARGS}}
