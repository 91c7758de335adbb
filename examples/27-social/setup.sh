#!/bin/sh
# Deploys the example, and prints the token for its backend. Requires an admin token in WEIR_TOKEN.
set -eu
cd "$(dirname "$0")"
{
    GOOS=wasip1 GOARCH=wasm go build -buildmode=c-shared -o users.wasm .
    weir topic create posts
    weir topic create follows
    weir pipeline apply users.yaml
    weir pipeline apply timelines.sql
} >&2
weir token create --role app --publish follows --read timeline,followed --call social/account,social/moderator
