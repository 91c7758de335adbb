// Package nexmark embeds the Nexmark queries for benchmarks.
package nexmark

import "embed"

// Queries contains the query files, by name.
//
//go:embed q*.sql
var Queries embed.FS
