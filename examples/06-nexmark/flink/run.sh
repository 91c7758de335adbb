#!/bin/sh
# Runs one query on Flink in its own JVM. The README describes the output.
set -eu

if [ $# -lt 2 ]; then
  echo "usage: run.sh QUERY|generator EVENTS [PARALLELISM] [memory|disk] [measure|result]" >&2
  exit 2
fi

here=$(cd "$(dirname "$0")" && pwd)
[ -d "$here/lib" ] || mvn -q -f "$here/pom.xml" package >&2

scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT
trap 'exit 130' INT TERM

java -Xmx"${HEAP:-8g}" -Djava.io.tmpdir="$scratch" -Dqueries="$here/.." -Dcheckpoint="${CHECKPOINT:-1 s}" \
  -Dorg.slf4j.simpleLogger.defaultLogLevel=error \
  --add-opens=java.base/java.util=ALL-UNNAMED --add-opens=java.base/java.lang=ALL-UNNAMED \
  --add-opens=java.base/java.time=ALL-UNNAMED \
  -cp "$here/target/classes:$here/lib/*" nexmark.Main "$1" "$2" "${3:-1}" "${4:-memory}" "${5:-measure}"
