// Package nosubstrait keeps iceberg-go from parsing Substrait's function definitions at the start of every command.
//
// iceberg-go uses them only to filter rows in its own scans and deletes, which Weir never calls. It offers no way to defer the
// work, and go install ignores a replaced module, so this package replaces the embedded definitions with none. Having no
// dependencies, it is initialized first. Only the weir command imports it, because a custom build may use those scans.
//
// TestInitializationIsCheap fails if this stops working. Delete the package when iceberg-go loads the definitions on demand.
package nosubstrait

import (
	"embed"
	_ "unsafe" // for go:linkname
)

//go:linkname definitions github.com/substrait-io/substrait.substraitExtensionsFS
var definitions embed.FS

//go:embed extensions
var none embed.FS

func init() { definitions = none }
