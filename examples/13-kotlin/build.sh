#!/bin/sh
# Builds kotlin.wasm. Requires JDK 17 or later, and Maven.
set -eu
cd "$(dirname "$0")"
mvn -B -ntp -q prepare-package -Dmaven.test.skip=true
cp functions/target/wasm/functions.wasm kotlin.wasm
