#!/bin/sh
# Builds a module: build.sh module.c [module.wasm]. CC overrides the compiler; the committed modules come from clang 19.
# The bytes depend on the compiler's version and the sources alone: no folders, no times. Names of functions and line
# tables stay, because the report of a failure names the line.
set -eu
source=$1
target=${2:-${source%.c}.wasm}
exec "${CC:-clang-19}" --target=wasm32 -std=c23 -O3 -mbulk-memory -ffreestanding -nostdlib -Wall -Wextra \
    -gline-tables-only -ffile-compilation-dir=. -I"$(dirname "$0")" -Wl,--no-entry -o "$target" "$source"
