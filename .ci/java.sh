#!/bin/sh
# Lints and tests the Java SDK and the Kotlin example, natively and in the sandbox. The tests of platform/cmd/weir
# compile and run Java functions.
set -eu
if ! { command -v javac && command -v mvn; } >/dev/null 2>&1 && [ -z "${CI:-}" ]; then
    echo "skipping the Java tests: a JDK (25 or later) or Maven is not installed" >&2
    exit 0
fi
cd examples/13-kotlin
mvn -B -ntp -q prepare-package -Dweir.warnings=-Werror
cp functions/target/wasm/functions.wasm kotlin.wasm
../../bin/weir test --no-build .
