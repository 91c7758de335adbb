#!/bin/sh
# Installs Apache Superset into bin/superset. Run it from the repository root. It requires Python 3.10 or 3.11 with venv.
set -eu

packages='apache-superset==6.1.0 psycopg2-binary==2.9.10 flask-caching==2.3.1 cachetools==6.2.1 rich==13.9.4'
dir=$PWD/bin/superset
[ "$(cat "$dir/installed" 2>/dev/null)" != "$packages" ] || exit 0

python3 -m venv "$dir"
# shellcheck disable=SC2086 # a list of packages
"$dir/bin/pip" install --quiet --disable-pip-version-check --no-compile $packages
echo "$packages" >"$dir/installed"
