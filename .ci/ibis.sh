#!/bin/sh
# ibis.sh test tests the Ibis backend. ibis.sh generated installs it as documented, in a new environment, and compares
# generated expressions with DuckDB. ibis.sh suite runs Ibis's own backend tests and prints how many pass. Further
# arguments go to pytest. All require bin/weir.
set -eu
if ! command -v python3.15 >/dev/null 2>&1 && [ -z "${CI:-}" ]; then
    echo "skipping the Ibis backend: Python 3.15 is not installed" >&2
    exit 0
fi
export PYTHONPATH="$PWD/sdk/python/tests:$PWD/sdk/python/ibis_tests"
command=$1
shift
if [ "$command" = generated ]; then
    venv=$(mktemp -d)
    trap 'rm -rf "$venv"' EXIT
    python3.15 -m venv "$venv"
    "$venv/bin/pip" install --quiet --disable-pip-version-check --no-compile './sdk/python[ibis]'
    "$venv/bin/python" -c 'import ibis; ibis.weir.compile(ibis.memtable({"a": [1]}))' # before pytest adds its dependencies
    "$venv/bin/pip" install --quiet --disable-pip-version-check --no-compile duckdb==2.0.1 pytest==9.2.0 pytest-timeout==2.4.0
    "$venv/bin/pytest" -q -p no:cacheprovider -o pythonpath= --timeout 600 sdk/python/ibis_tests "$@"
    exit
fi
venv=$PWD/bin/ibis
sh .ci/venv.sh python3.15 "$venv" --no-compile --editable 'sdk/python[ibis]' \
    ibis-framework==12.0.0 sqlglot==30.42.0 pandas==3.1.2 pyarrow==27.0.0 pytest==9.2.0 pytest-timeout==2.4.0
case $command in
test)
    "$venv/bin/pytest" -q -p no:cacheprovider --timeout 600 sdk/python/ibis_tests/test_ibis.py
    ;;
suite)
    "$venv/bin/pip" install --quiet --disable-pip-version-check --no-compile duckdb filelock hypothesis pytest-mock pytest-snapshot requests
    tests=$(echo "$venv"/lib/python3.15/site-packages/ibis/backends/tests)
    # test_examples downloads data, and the other two do not test a backend like this one. Status 1 means that some tests failed.
    "$venv/bin/pytest" -q -p suite -p no:cacheprovider -W ignore --tb=no --timeout 120 \
        $(ls "$tests"/test_*.py | grep -v 'test_examples\|test_markers\|test_vectorized_udf') "$@" || [ $? = 1 ]
    ;;
esac
