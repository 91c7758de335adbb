package server

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
)

// catalogTraces match the files in a data directory that exist only after a catalog has been created.
var catalogTraces = []string{"nats/jetstream/*/streams/WEIR_*", "blobs/graphs/*", "blobs/modules/*"}

// requireCatalog keeps the only controller from creating an empty catalog next to the data of a lost one, which would then look
// like garbage. A controller with peers receives the catalog from them.
func (o *Options) requireCatalog() error {
	if !o.has(RoleController) || o.AwaitJoin || len(o.RaftPeers) > 1 {
		return nil
	}
	log := filepath.Join(o.DataDir, raftFolder, "raft.db")
	if _, err := os.Stat(log); !errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	for _, pattern := range catalogTraces {
		if found, _ := fs.Glob(os.DirFS(o.DataDir), pattern); len(found) > 0 { // the patterns are valid
			return fmt.Errorf("the catalog %s is missing, but the data directory contains %s; restore the directory %s from a copy, or start "+
				"with a new --data-dir and run weir backup restore; to keep the topics, see docs/operate/damaged-data.md", log, found[0], raftFolder)
		}
	}
	return nil
}
