#!/bin/sh
# Runs go test with another version of the NATS server library, from which the tests start their servers.
set -eu
version=$1
shift
dir=$(mktemp -d)
trap 'rm -r "$dir"' EXIT
cp go.mod go.sum "$dir"
go mod edit -replace "github.com/nats-io/nats-server/v2=github.com/nats-io/nats-server/v2@$version" "$dir/go.mod"
go test -modfile "$dir/go.mod" -mod mod -count 1 "$@"
