// Package docs contains the pages of the manual that weir docs shows.
package docs

import "embed"

// Manual contains the Markdown pages for users, without the internals and the design decisions.
//
//go:embed concepts connectors deploy functions get-started guides operate reference sql
var Manual embed.FS
