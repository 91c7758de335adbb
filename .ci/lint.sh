#!/bin/sh
# Runs golangci-lint with the committed settings on every module of the repository, including tests. It reports only
# findings in lines that have changed since the commit in .ci/linted. LINT_DIRECTORIES restricts it to these packages.
set -eu
version=2.16.0
root=$PWD
lint=$root/bin/golangci-lint-$version/bin/golangci-lint
# The linter must be built with a Go release that is at least as new as the one in go.mod.
[ -x "$lint" ] || GOBIN=$(dirname "$lint") go install "github.com/golangci/golangci-lint/v2/cmd/golangci-lint@v$version"
since=$(cat .ci/linted)
git cat-file -e "$since^{commit}" || { echo "commit $since is missing from this clone; run git fetch --unshallow" >&2; exit 1; }
# With git's default limit, files that have moved since then would count as new.
export GIT_CONFIG_PARAMETERS="${GIT_CONFIG_PARAMETERS:+$GIT_CONFIG_PARAMETERS }'diff.renameLimit=0'"
# Cache entries contain the paths of their checkout, so each checkout requires its own cache.
export GOLANGCI_LINT_CACHE="$root/bin/lint-cache"
export GOGC="${GOGC:-300}" GOMEMLIMIT="${GOMEMLIMIT:-6GiB}" # trades memory for CPU time
wrong=0
for module in $(git ls-files go.mod '*/go.mod' | grep -v testdata | xargs -n 1 dirname); do
    packages=./...
    if [ -n "${LINT_DIRECTORIES:-}" ]; then
        packages=$(for dir in $LINT_DIRECTORIES; do
            [ "$(go -C "$dir" env GOMOD)" != "$(go -C "$module" env GOMOD)" ] || echo "$root/$dir"
        done)
        [ -n "$packages" ] || continue
    fi
    echo "== $module"
    # shellcheck disable=SC2086 # one word per package
    (cd "$module" && "$lint" run --allow-serial-runners --config "$root/.golangci.yml" --new-from-rev "$since" --timeout 60m "$@" $packages) || wrong=1
done
[ -n "${LINT_DIRECTORIES:-}" ] || go build -tags light -o /dev/null ./platform/cmd/weir || wrong=1 # the README's first command
exit $wrong
