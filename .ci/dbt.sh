#!/bin/sh
# Tests the dbt adapter against bin/weir. Arguments go to pytest.
set -eu
venv=$PWD/bin/dbt
# dbt-core requires metricflow, which does not support Python 3.15.
sh .ci/venv.sh "python$(cat sdk/dbt/.python-version)" "$venv" --no-deps dbt-core==1.12.8 dbt-tests-adapter==1.20.0
# The installer of the experimental parser downloads a binary from GitHub. dbt runs without it.
sed -n 's/^Requires-Dist: //p' "$venv"/lib/*/site-packages/dbt_core-*/METADATA | grep -v experimental-parser >"$venv/requirements.txt"
"$venv/bin/pip" install --quiet --disable-pip-version-check --no-warn-conflicts --requirement "$venv/requirements.txt" freezegun pytest==9.2.0
"$venv/bin/pip" install --quiet --disable-pip-version-check --no-deps ./sdk/dbt
export WEIR_BINARY="$PWD/bin/weir" PYTHONDONTWRITEBYTECODE=1
"$venv/bin/pytest" -q -p no:cacheprovider --rootdir "$venv" sdk/dbt/tests "$@" # dbt writes its logs to the root directory
