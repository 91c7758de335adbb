#!/bin/sh
# Runs gotestsum with the same PATH inside and outside a task, so that test:go reuses the results of test.sh.
#
# Each level of `go tool` prepends Go's directory again, and PATH is in the cache key of every test that starts a program.
set -eu
PATH=$(printf %s "$(go env GOROOT)/bin:$PATH" | awk -v RS=: '!seen[$0]++ { printf "%s%s", separator, $0; separator = ":" }')
exec go tool gotestsum --format-hide-empty-pkg "$@"
