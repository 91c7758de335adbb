#!/bin/sh
# Tests the dbt adapter against bin/weir. Arguments go to pytest.
set -eu
venv=$PWD/bin/dbt
[ -d "$venv" ] || python3 -m venv "$venv"
"$venv/bin/pip" install --quiet --disable-pip-version-check dbt-core==1.9.11 dbt-tests-adapter==1.20.0 pytest==9.2.0 ./sdk/dbt
export WEIR_BINARY="$PWD/bin/weir" PYTHONDONTWRITEBYTECODE=1
"$venv/bin/pytest" -q -p no:cacheprovider --rootdir "$venv" sdk/dbt/tests "$@" # dbt writes its logs to the root directory
