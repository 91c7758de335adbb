# Benchmarks.
version: '3'

tasks:
  bench:
    desc: Run the benchmarks of docs/internals/benchmarks.md (about an hour on an idle machine)
    deps: [build, 'guests:bench', 'bench:remote']
    cmds:
      - go run ./platform/proof/bench {{.CLI_ARGS}}

  bench:headline:
    desc: Measure the headline figures, and write them to the README and the benchmarks page (requires Linux, Java 17 and Maven)
    deps: [build, 'bench:endtoend:peers']
    cmds:
      - go run ./platform/proof/bench/headline {{.CLI_ARGS}}
      - go test -count 1 -run TestBenchmarkChartIsCurrent . -args -rewrite

  bench:latency:
    desc: 'Measure the latency of exactly-once output, next to a 1 s checkpoint interval: task bench:latency -- -duration 30s'
    deps: ['guests:bench']
    cmds:
      - go run ./platform/proof/bench -only commits {{.CLI_ARGS}}

  bench:fleet:
    desc: 'Compare many small pipelines with a minimal program (requires Linux): task bench:fleet -- -pipelines 1000 -rate 1'
    deps: [build]
    cmds:
      - go run ./platform/proof/bench/fleet {{.CLI_ARGS}} bin/weir minimal

  bench:restate:
    desc: Compare the latency of committed function calls with Restate (requires Node.js)
    deps: ['guests:bench']
    cmds:
      - npm install --prefix platform/proof/bench/restate --ignore-scripts --no-package-lock --no-audit --no-progress
      - go run ./platform/proof/bench -only restate {{.CLI_ARGS}}

  bench:saga:
    desc: Compare the CPU cost of a three-step saga with Restate and Temporal (requires Linux, Node.js and micromamba)
    deps: [build, typescript]
    cmds:
      - test -x bin/temporal/bin/temporal || micromamba create --yes --quiet --prefix ./bin/temporal --channel conda-forge temporalio-cli
      - npm install --prefix platform/proof/bench/workflows --ignore-scripts --no-package-lock --no-audit --no-progress
      - node platform/proof/bench/workflows/saga.mjs {{.CLI_ARGS}}

  bench:steps:
    desc: Measure long workflows, an agent and a fan-out in Python, TypeScript and Go (requires Linux and Node.js)
    deps: [build, python, typescript]
    cmds:
      - node platform/proof/bench/workflows/steps.mjs {{.CLI_ARGS}}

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

  bench:graphs:
    desc: 'Compare connected components and PageRank with DuckDB (requires Linux): task bench:graphs -- --edges 1000000'
    deps: [build]
    cmds:
      - python3 -m venv bin/graphs/venv
      - bin/graphs/venv/bin/pip install --quiet --disable-pip-version-check duckdb==2.0.1
      - bin/graphs/venv/bin/python platform/proof/bench/graphs/compare.py {{.CLI_ARGS}}

  bench:tpc:duckdb:
    internal: true
    cmds:
      - python3.14 -m venv bin/tpc/venv # the extensions require DuckDB 1.5, which has no build for Python 3.15
      - bin/tpc/venv/bin/pip install --quiet --disable-pip-version-check duckdb==1.5.5 duckdb-extension-tpch==1.5.5 duckdb-extension-tpcds==1.5.5

  bench:endtoend:
    desc: 'Compare the CPU time of JSON in, SQL and JSON out with DuckDB and Flink: task bench:endtoend -- bin/weir OTHER-BUILD'
    deps: [build, 'bench:endtoend:peers']
    cmds:
      - bin/endtoend/venv/bin/python platform/proof/bench/endtoend/compare.py {{.CLI_ARGS}}

  bench:endtoend:peers:
    internal: true
    cmds:
      - python3 -m venv bin/endtoend/venv
      - bin/endtoend/venv/bin/pip install --quiet --disable-pip-version-check duckdb==2.0.1 confluent-kafka==2.16.2

  bench:programs:
    desc: 'Compare ordinary functions with plain programs and PyFlink (requires Linux, Rust, Node.js, Java 17 and micromamba): task bench:programs -- --languages go'
    deps: [build, python, typescript, 'bench:pyflink']
    cmds:
      - rustup target add wasm32-wasip1
      - python3 platform/proof/bench/programs/compare.py --pyflink bin/pyflink/bin/python {{.CLI_ARGS}}

  bench:models:
    desc: Compare the CPU time of local models with LightGBM, numpy and PyFlink (requires Linux, Java 17 and micromamba)
    deps: [build, python, typescript, 'onnx:peers', 'bench:pyflink']
    cmds:
      - bin/onnx/env/bin/python platform/proof/bench/programs/models.py --pyflink bin/pyflink/bin/python {{.CLI_ARGS}}

  bench:pyflink:
    internal: true
    cmds:
      # PyFlink has no build for a newer Python.
      - test -x bin/pyflink/bin/python || micromamba create --yes --quiet --prefix ./bin/pyflink --channel conda-forge python=3.12 pip
      - bin/pyflink/bin/python -m pip install --quiet --disable-pip-version-check apache-flink==2.3.0 lightgbm==4.7.0

  bench:ownprocess:
    desc: Compare the CPU time of scikit-learn in a function's own process with a plain program (requires Linux)
    deps: [build]
    cmds:
      - sh .ci/venv.sh python3.15 bin/ownprocess scikit-learn==1.10.0
      - bin/ownprocess/bin/python platform/proof/bench/ownprocess/compare.py {{.CLI_ARGS}}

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

  bench:mirror:
    desc: Compare a mirror with logical replication, and measure 1,000 tables and a distant database (requires Linux and PostgreSQL)
    cmds:
      - go test ./platform/proof/e2e -run '^$' -bench 'Mirror$' -benchtime 1x -timeout 30m
      - go test ./platform/proof/e2e -run '^$' -bench MirrorOfManyTables -benchtime 300x
      - go test ./platform/proof/e2e -run '^$' -bench DistantView -benchtime 300x

  bench:lookups:
    desc: Measure the server's CPU time per view lookup, and PostgreSQL's per prepared lookup (requires Linux and PostgreSQL)
    cmds:
      - go test ./platform/proof/e2e -run '^$' -bench Lookups -benchtime 50000x

  bench:stack:
    desc: Measure the latency of five layers of views, and a new view on a view with 10 million rows
    cmds:
      - go test ./platform/proof/e2e -run '^$' -bench ViewLayers -benchtime 30000x
      - go test ./platform/proof/e2e -run '^$' -bench ViewOnLargeView -benchtime 1x

  bench:projects:
    desc: Measure weir diff for up to 500 objects, and the pause when ten rebuilt pipelines switch
    cmds:
      - go test ./platform/proof/e2e -run '^$' -bench Project -benchtime 5x

  bench:freshness:
    desc: Measure the CPU time of 1,000 materialized tables that sleep between refreshes (requires Linux)
    cmds:
      - go test ./platform/proof/e2e -run '^$' -bench Freshness -benchtime 1x -timeout 20m

  bench:index:
    desc: 'Compare the CPU time of an indexed query with PostgreSQL (requires Linux and PostgreSQL): task bench:index ROWS=10000000'
    cmds:
      - WEIR_INDEX_ROWS={{.ROWS}} go test ./platform/proof/e2e -run '^$' -bench '^BenchmarkIndex$' -benchtime 50000x -timeout 1h

  bench:guests:
    desc: 'Compare the CPU time of a counter in the sandbox and on Wasmtime: task bench:guests -- go python'
    deps: [python, rust, typescript, 'guests:bench']
    cmds:
      - go build -o bin/guests/ ./platform/proof/bench/guests/...
      - python3 -m venv bin/guests/venv
      - bin/guests/venv/bin/pip install --quiet --disable-pip-version-check wasmtime==51.0.0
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

  bench:state:flink:
    desc: Compare 10 GiB of state in 1 GiB of memory with Flink on RocksDB and ForSt (requires Linux, Java 17 and Maven)
    deps: [build]
    cmds:
      - mvn -B -q -f platform/proof/memory/flink package
      - >-
        go run ./platform/proof/memory -only '^(group-by|join|window)$' -engines weir,rocksdb,forst,forst-async -uncached
        -state 10240 -bytes 1000 -updates 1000000 {{.CLI_ARGS}} state

  bench:remote:
    desc: Build the remote function server that the benchmarks call
    dir: platform/proof/sdktest/go
    sources: ['**/*.go', go.mod]
    generates: ['../../../../bin/bench-remote']
    cmds:
      - go build -o ../../../../bin/bench-remote ./bench

  bench:tiering:
    desc: Compare backfills over 5 GB in NATS and in the object store; WEIR_BENCH_SERVER_ARGS can select the store
    cmds:
      - go test ./platform/proof/e2e -run '^$' -bench TieredBackfill -benchtime 3x -timeout 0 -args -tiered-mb 5000 -tiered-local-mb 100
