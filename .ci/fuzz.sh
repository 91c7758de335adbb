#!/bin/sh
# Runs every fuzz target of the repository: fuzz.sh TIME [SEED].
#
# With a seed, as in CI, every run uses the same inputs, and TIME is a number of inputs (2000x). They are derived from
# each target's seed corpus without coverage guidance, so nothing has to be recompiled.
# Without a seed, fuzzing is coverage-guided and finds more the longer it runs.
set -eu
time=${1:-20s} seed=${2:-}
mode=-fuzz=. workers=$(getconf _NPROCESSORS_ONLN)
[ -z "$seed" ] || mode='' workers=1 # two workers would try the same inputs
programs=$(mktemp -d)
trap 'rm -rf "$programs"' EXIT

# Go moves on to the next entry of the corpus after 100 ms, so the inputs would depend on the machine's load despite the
# seed. This overlay of the standard library moves on after 20 inputs instead.
fixed_batches() {
    source=$(go env GOROOT)/src/internal/fuzz/fuzz.go
    case $source in "$(go env GOMODCACHE)"/*)
        echo 'The inputs may differ between runs: Go does not allow an overlay of a toolchain in the module cache.' >&2
        return ;;
    esac
    sed -e 's/timeout: workerFuzzDuration,/timeout: 0,/' \
        -e 's/remaining := \(c.opts.Limit - c.count - c.countWaiting\)$/remaining := min(20, \1)/' "$source" >"$programs/fuzz.go"
    if ! grep -q 'timeout: 0,' "$programs/fuzz.go" || ! grep -q 'min(20, ' "$programs/fuzz.go"; then
        echo "The inputs may differ between runs: adapt .ci/fuzz.sh to $source." >&2
        return
    fi
    printf '{"Replace": {"%s": "%s"}}' "$source" "$programs/fuzz.go" >"$programs/overlay.json"
    mode=-overlay=$programs/overlay.json
}
[ -z "$seed" ] || fixed_batches

failed=
for dir in $(git grep -lE '^func Fuzz' -- '*_test.go' | xargs -n 1 dirname | sort -u); do
    module=$dir
    while [ ! -e "$module/go.mod" ]; do module=$(dirname "$module"); done
    package=./$dir
    [ "$module" = . ] || package=./${dir#"$module"/}
    go -C "$module" test -c -vet=off -ldflags='-s -w' $mode -o "$programs/test" "$package" || { failed="$failed $dir"; continue; }
    inputs=$time
    [ -z "$seed" ] || case $dir in wasmhost*) inputs=100x ;; esac # each input is a module to compile
    for target in $(cat "$dir"/*_test.go | sed -n 's/^func \(Fuzz[A-Za-z0-9_]*\).*/\1/p'); do
        echo "== $dir $target"
        (cd "$dir" && GODEBUG=${seed:+fuzzseed=$seed} "$programs/test" -test.run '^$' -test.fuzz "^$target\$" \
            -test.fuzztime "$inputs" -test.fuzzminimizetime 10x -test.fuzzcachedir "$programs/cache" \
            -test.parallel "$workers") || failed="$failed $dir:$target"
    done
done
[ -z "$failed" ] || { echo "these fuzz targets failed${seed:+ with the seed $seed}:$failed" >&2; exit 1; }
