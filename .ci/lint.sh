#!/bin/sh
# Runs golangci-lint with the committed settings over every module of the repository, tests too, and reports what is
# wrong with lines that are new since the commit in .ci/linted. Older lines are mended when somebody works on them.
set -eu
version=2.12.2
root=$PWD
lint=$root/bin/golangci-lint-$version/bin/golangci-lint
if [ ! -x "$lint" ]; then
    # conda-forge has it built; compiling it takes some minutes.
    { command -v micromamba && micromamba create --yes --quiet --prefix "bin/golangci-lint-$version" \
        --channel conda-forge "golangci-lint=$version"; } >/dev/null 2>&1 ||
        GOBIN=$(dirname "$lint") go install "github.com/golangci/golangci-lint/v2/cmd/golangci-lint@v$version"
fi
since=$(cat .ci/linted)
git cat-file -e "$since^{commit}" || { echo "this clone has no commit $since: git fetch --unshallow" >&2; exit 1; }
# What is cached bears the paths of its checkout: another one would take its own lines for old ones.
export GOLANGCI_LINT_CACHE="$root/bin/lint-cache"
wrong=0
for module in $(git ls-files go.mod '*/go.mod' | grep -v testdata | xargs -n 1 dirname); do
    echo "== $module"
    (cd "$module" && "$lint" run --allow-serial-runners --config "$root/.golangci.yml" --new-from-rev "$since" --timeout 60m "$@" ./...) || wrong=1
done
go vet -tags light ./platform/cmd/weir || wrong=1 # the README's first command
exit $wrong
