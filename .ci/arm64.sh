#!/bin/sh
# Runs the tests of the sandbox and of the byte formats as arm64 programs. Arguments are passed to go test.
set -eu
cd "$(dirname "$0")/.."
emulator=
if [ "$(go env GOHOSTARCH)" != arm64 ]; then
    command -v qemu-aarch64 >/dev/null 2>&1 || { echo 'qemu-aarch64 not found; install the package qemu-user' >&2; exit 1; }
    emulator=qemu-aarch64
fi
# The programs that the tests build and run themselves are for this machine.
GOARCH=arm64 go test -vet=off -timeout 0 -exec "env -u GOARCH $emulator" "$@" \
    ./abi/... ./wasmhost/rewrite ./platform/proof/sandbox ./platform/record/packed ./platform/record/format/...
