package sqlite

import (
	"fmt"
	"sync"

	"github.com/ncruces/go-sqlite3"

	"github.com/weirstream/weir/wasmhost/rewrite"
)

// patchBinary replaces the instructions in SQLite's module that wazero can miscompile. It must be called before the first
// database is opened, which compiles the module.
var patchBinary = sync.OnceValue(func() error {
	patched, err := rewrite.Patch(sqlite3.Binary)
	if err != nil {
		return fmt.Errorf("patch the SQLite module: %w", err)
	}
	sqlite3.Binary = patched
	return nil
})
