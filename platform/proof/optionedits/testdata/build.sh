#!/bin/sh
# Builds functions.wasm. Requires Debian's clang-19 and lld-19.
set -eu
cd "$(dirname "$0")"
clang-19 --target=wasm32 -std=c23 -Os -ffreestanding -nostdlib -mbulk-memory -Wall \
	-Wl,--no-entry -Wl,--strip-debug -o functions.wasm functions.c
