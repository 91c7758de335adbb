#!/bin/sh
# Builds kotlin.wasm. Requires JDK 25 and Maven 3.10, or later.
set -eu
cd "$(dirname "$0")"
mvn -B -ntp -q prepare-package -Dmaven.test.skip=true
cp functions/target/wasm/functions.wasm kotlin.wasm
