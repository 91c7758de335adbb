#!/bin/sh
# Type-checks the Python sources with mypy, and the C sources with clang, which treats warnings as errors.
set -eu

python=bin/python
sh .ci/venv.sh python3.15 $python mypy==2.5.0
for file in $(git ls-files '*.py' | grep -Ev '^sdk/(python|dbt)/'); do # each file is a separate program; the SDK has its own check
    MYPYPATH=sdk/python/src $python/bin/mypy --cache-dir bin/mypy --ignore-missing-imports --check-untyped-defs --no-error-summary "$file"
done
(cd sdk/dbt && ../../$python/bin/mypy --cache-dir ../../bin/mypy --no-error-summary)

for file in $(git ls-files 'sdk/c/*.c' 'examples/*.c' | grep -v /test); do
    "${CC:-clang-19}" --target=wasm32 -std=c23 -mbulk-memory -ffreestanding -fsyntax-only -Wall -Wextra -Werror -Isdk/c "$file"
done
