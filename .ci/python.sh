#!/bin/sh
# python.sh build builds bin/python.wasm, and python.sh test checks and tests the Python SDK.
set -eu

case $1 in
build)
    go run ./platform/tools/runtimes/buildpython bin/python-runtime bin/python.wasm
    cp bin/python.wasm sdk/python/src/weir/python.wasm # for the package
    cp bin/python-runtime/objects/LICENSE bin/LICENSE.python # for releases
    ;;
test)
    if ! python3.15 --version >/dev/null 2>&1 && [ -z "${CI:-}" ]; then
        echo "skipping the Python tests: Python 3.15 is not installed" >&2
        exit 0
    fi
    python=$PWD/bin/python-sdk
    sh .ci/venv.sh python3.15 "$python" tzdata==2026.6 mypy==2.5.0 ruff==0.17.9 pytest==9.2.0 numpy==2.6.0 pyarrow==27.0.0
    cd sdk/python
    "$python/bin/ruff" format --check .
    "$python/bin/ruff" check .
    "$python/bin/mypy" --cache-dir ../../bin/mypy
    "$python/bin/pytest" -q -p no:cacheprovider
    cd ../../examples
    PYTHONPATH=../sdk/python/src "$python/bin/pytest" -q -p no:cacheprovider 02-durations/python 16-orders
    ;;
esac
