#!/bin/sh
# Runs the tests that need only Go: no root, no system packages, no external servers.
set -eu
cd "$(dirname "$0")/.."
export CGO_ENABLED=0 AWS_EC2_METADATA_DISABLED=true
export GOGC="${GOGC:-300}" # the compiler then takes about 20% less CPU time
unset CI # with CI set, a missing tool fails a test instead of skipping it

# These packages start external servers or many processes, or need other toolchains.
slow='/platform/proof/(e2e|compat|sdktest)$|/platform/cmd/weir$|/sdk/conformance$|/platform/tools/kubernetes$'
slow="$slow|/connectors/(elastic|iceberg|kafka|kinesis|mqtt|mysql|postgres|rabbitmq|redis)\$"
packages=$(go list ./...)

# The flags are part of the key of the test cache, so they must equal those of the task test:go. The slowest package starts first.
status=0
# shellcheck disable=SC2046 # one word per package
sh .ci/gotestsum.sh --hide-summary skipped -- -vet=off -p "$(($(getconf _NPROCESSORS_ONLN) + 2))" -timeout 60m \
    ./platform/server $(echo "$packages" | grep -vE "$slow") || status=1
go -C sdk/go test ./... || status=1

echo
echo 'Not run here: go vet, the linter, type checkers, fuzzing, the console, the SDKs other than Go, and these packages:'
echo "$packages" | grep -E "$slow" | sed 's|^github.com/weirstream/weir/|  |'
echo 'To install what they need and run everything: go tool task test'
exit $status
