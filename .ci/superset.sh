#!/bin/sh
# Installs Apache Superset into bin/superset. Run it from the repository root. It requires Python 3.11, because Superset
# pins libraries that have no builds for 3.14 or later.
set -eu

sh .ci/venv.sh python3.11 bin/superset --no-compile \
    apache-superset==6.1.0 psycopg2-binary==2.9.10 flask-caching==2.3.1 cachetools==6.2.1 rich==13.9.4
