#!/bin/sh
# Builds durations.wasm. WEIR_SDK is the directory that contains the SDK header.
set -eu
cd "$(dirname "$0")"
exec "${WEIR_SDK:-../../../sdk/c}/build.sh" durations.c
