#!/bin/sh
# typescript.sh build builds bin/javascript.wasm, and typescript.sh test checks and tests the TypeScript SDK.
set -eu
tools=$PWD/bin/typescript
case $1 in
build)
    if ! command -v "${CC:-clang-19}" >/dev/null 2>&1 && [ -z "${CI:-}" ]; then
        echo "skipping the JavaScript runtime: clang 19 is not installed" >&2
        exit 0
    fi
    WORK=$PWD/bin/quickjs sdk/typescript/base/build.sh bin/javascript.wasm
    cp bin/javascript.wasm bin/LICENSE.quickjs LICENSE sdk/typescript/ # for the package
    ;;
test)
    if ! command -v npm >/dev/null 2>&1 && [ -z "${CI:-}" ]; then
        echo "skipping the TypeScript tests: Node.js is not installed" >&2
        exit 0
    fi
    packages='typescript@7.1.2 @types/node@26.6.13 @biomejs/biome@2.6.13'
    if [ "$(cat "$tools/installed" 2>/dev/null)" != "$packages" ]; then
        rm -rf "$tools"
        npm install --silent --no-audit --no-fund --prefix "$tools" $packages
        echo "$packages" >"$tools/installed"
    fi
    PATH=$tools/node_modules/.bin:$PATH
    export PATH
    cd sdk/typescript
    mkdir -p node_modules
    ln -sfn .. node_modules/weir # test scripts import the package by name, as users do
    mkdir -p ../../examples/02-durations/typescript/node_modules
    ln -sfn ../../../../sdk/typescript ../../examples/02-durations/typescript/node_modules/weir
    ln -sfn "$tools/node_modules/@types" node_modules/@types
    tsc
    biome check .
    node --test 'test/*.test.ts' '../../examples/02-durations/typescript/*.test.ts'
    ;;
esac
