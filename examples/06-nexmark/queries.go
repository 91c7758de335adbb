// Package nexmark embeds the Nexmark queries for benchmarks.
package nexmark

import "embed"

// Queries are the files, by their names.
//
//go:embed q*.sql
var Queries embed.FS
