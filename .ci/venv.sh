#!/bin/sh
# venv.sh PYTHON DIRECTORY ARGUMENTS... creates a virtual environment and passes the arguments to pip install.
# It keeps an existing environment that has the same Python version and arguments.
set -eu
python=$1 dir=$2
shift 2
wanted="$("$python" --version) $*"
[ "$(cat "$dir/installed" 2>/dev/null)" != "$wanted" ] || exit 0
"$python" -m venv --clear "$dir"
"$dir/bin/pip" install --quiet --disable-pip-version-check "$@"
echo "$wanted" >"$dir/installed"
