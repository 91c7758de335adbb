#!/bin/sh
# released-sdks.sh [COMMIT] unpacks the SDKs of a release, by default the latest, into bin/released-sdks-COMMIT and builds
# their Python and JavaScript runtimes, so that the conformance suite can run released modules on today's host. Run it
# after the tasks python and typescript, whose compiled objects it reuses.
set -eu
root=$PWD commit=$(git rev-parse "${1:-$(tail -n 1 .ci/released)}")
dir=$PWD/bin/released-sdks-$(printf %.7s "$commit")
[ "$(cat "$dir/commit" 2>/dev/null)" != "$commit" ] || exit 0
rm -rf "$dir"
mkdir -p "$dir"
git archive "$commit" go.mod go.sum abi sdk wasmhost | tar -x -C "$dir"
cd "$dir"
"$root/bin/python-build/bin/python" sdk/python/base/build.py --work "$root/bin/python-base" bin/python.wasm
go run ./wasmhost/warm bin/python.wasm weir_warm
WORK=$root/bin/quickjs sdk/typescript/base/build.sh bin/javascript.wasm
echo "$commit" >commit
