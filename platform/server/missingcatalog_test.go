package server

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestAServerDoesNotReplaceAMissingCatalog(t *testing.T) {
	for _, trace := range []string{"nats/jetstream/$G/streams/WEIR_default+t", "blobs/graphs/digest"} {
		dir := t.TempDir()
		if err := os.MkdirAll(filepath.Join(dir, trace), 0o700); err != nil {
			t.Fatal(err)
		}
		s, err := launch(t.Context(), Options{DataDir: dir, Listen: "127.0.0.1:0"})
		if err == nil {
			err = s.Close()
		}
		if err == nil || !strings.Contains(err.Error(), "raft.db is missing") {
			t.Errorf("next to %s, the server starts with %v", trace, err)
		}
		if _, err := os.Stat(filepath.Join(dir, raftFolder)); !errors.Is(err, os.ErrNotExist) {
			t.Errorf("a catalog was created: %v", err)
		}
	}
}
