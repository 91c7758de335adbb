package server

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
)

// blobCacheDir returns the directory of the object cache, and empties it if it was filled from another store. Otherwise,
// a pipeline would start from cached objects that the store lacks, and commit checkpoints that refer to them.
func blobCacheDir(dataDir, address string) (string, error) {
	dir := filepath.Join(dataDir, "cache", "blobs")
	marker, store := dir+".store", fmt.Appendf(nil, "%x\n", sha256.Sum256([]byte(address)))
	previous, err := os.ReadFile(marker)
	if bytes.Equal(previous, store) {
		return dir, nil
	}
	if err == nil {
		if err := os.RemoveAll(dir); err != nil {
			return "", fmt.Errorf("cannot clear the cache of the previous object store: %w", err)
		}
	}
	if os.MkdirAll(dir, 0o700) == nil {
		_ = os.WriteFile(marker, store, 0o600) // a full disk must not prevent the start
	}
	return dir, nil
}
