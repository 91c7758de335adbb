#!/bin/sh
# Installs the client libraries that the tests of the PostgreSQL port use into bin/pgclients.
# Run it from the repository root. It requires Python 3.15, npm and Maven.
set -eu

python='psycopg[binary]==3.3.11 asyncpg==0.32.0 SQLAlchemy==2.1.11 pandas==3.1.2 Django==6.1.4'
node='pg@8.23.1 sequelize@6.37.8'
jdbc='org.postgresql:postgresql:42.7.15'

dir=$PWD/bin/pgclients
versions="$(python3.15 --version) $python $node $jdbc"
[ "$(cat "$dir/installed" 2>/dev/null)" != "$versions" ] || exit 0

mkdir -p "$dir/node"
rm -rf "$dir/installed" "$dir/jdbc"
python3.15 -m venv --clear "$dir/python"
set -f # the brackets are not a file pattern
# shellcheck disable=SC2086 # a list of packages
"$dir/python/bin/pip" install --quiet --disable-pip-version-check $python
# shellcheck disable=SC2086 # as above
npm install --prefix "$dir/node" --no-progress --no-audit --no-fund --ignore-scripts --save-exact $node
mvn -B -q dependency:copy -Dartifact="$jdbc" -DoutputDirectory="$dir/jdbc" -Dmdep.stripVersion=true
echo "$versions" >"$dir/installed"
