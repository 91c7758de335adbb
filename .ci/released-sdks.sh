#!/bin/sh
# released-sdks.sh [COMMIT] unpacks the SDKs of a release, by default the latest, into bin/released-sdks-COMMIT. It builds their
# Python and JavaScript runtimes and the TypeScript module of their cases, so that the conformance suite can run released modules
# on today's host. Run it after the tasks python and typescript, whose intermediate files it reuses.
set -eu
root=$PWD commit=$(git rev-parse "${1:-$(tail -n 1 .ci/released)}")
dir=$PWD/bin/released-sdks-$(printf %.7s "$commit")
[ "$(cat "$dir/commit" 2>/dev/null)" != "$commit" ] || exit 0
rm -rf "$dir"
mkdir -p "$dir"
git archive "$commit" go.mod go.sum abi sdk wasmhost platform raftmeta | tar -x -C "$dir"
cd "$dir"
if [ -d platform/access/runtimes/buildpython ]; then
    mkdir -p bin
    go run ./platform/access/runtimes/buildpython "$root/bin/python-runtime" bin/python.wasm
else # releases up to 0.4 build Debian's Python 3.11
    sh "$root/.ci/venv.sh" python3.11 "$root/bin/python-build" ziglang==0.17.1 tzdata==2026.6
    ZIG_GLOBAL_CACHE_DIR=$root/bin/python-runtime/zig-cache \
        "$root/bin/python-build/bin/python" sdk/python/base/build.py --work "$root/bin/python-base" bin/python.wasm
    go run ./wasmhost/warm bin/python.wasm weir_warm
fi
WORK=$root/bin/quickjs sdk/typescript/base/build.sh bin/javascript.wasm
# A script's module includes the web APIs of the command that has bundled it.
cp -R "$root/sdk/conformance/testdata/writemodule" .
WEIR_JAVASCRIPT=bin/javascript.wasm go run ./writemodule sdk/conformance/cases/all.ts bin/cases/all.wasm
echo "$commit" >commit
