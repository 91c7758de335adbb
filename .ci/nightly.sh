#!/bin/sh
# Runs every suite that is too long for CI, with fresh seeds, and lists the ones that failed. Arguments replace the list.
set -u
cd "$(dirname "$0")/.." || exit
seed=${SEED:-$(date +%s)}
echo "To repeat this run's simulation, chaos and fuzz tests, set SEED=$seed."
[ $# -gt 0 ] || set -- test:dependencies coverage \
    sim sandbox fuzz test:pipelines test:model test:planning test:boundaries test:flink test:ibis:generated \
    test:edits test:cdc test:fraud test:subscribers test:bootstrap test:superset test:dbt test:onnx test:tiering test:kerberos test:reporters \
    chaos chaos:functions chaos:cluster chaos:three chaos:power chaos:disk test:memory test:clients test:parallelism test:compat test:poison test:race:long test:arm64 \
    test:console:connections test:social test:projects test:topologies test:versions test:kafka:restore test:hdfs test:yarn test:libraries test:ibis:suite test:packages vulncheck
failed=
for task in "$@"; do
    seeds=
    [ "$task" != sim ] || seeds=SEEDS=2000
    # shellcheck disable=SC2086 # empty for most tasks
    WEIR_TEST_SEED=random go tool task "$task" SEED="$seed" $seeds || failed="$failed $task"
done
[ -z "$failed" ] || { echo "these tasks failed:$failed" >&2; exit 1; }
