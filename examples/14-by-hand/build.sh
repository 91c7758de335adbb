#!/bin/sh
# Builds both modules. Install Zig from ziglang.org or with `pip install ziglang`. AssemblyScript comes from npm.
set -eu
cd "$(dirname "$0")"
"${ZIG:-zig}" build-exe zig/score.zig -target wasm32-freestanding -fno-entry -rdynamic -OReleaseSmall -fstrip -femit-bin=zig/score.wasm
npx --yes --package assemblyscript asc assemblyscript/score.ts -o assemblyscript/score.wasm -O3 --runtime minimal --use abort= --enable bulk-memory
