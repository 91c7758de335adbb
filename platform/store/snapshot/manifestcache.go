package snapshot

import (
	"context"
	"strings"
	"sync"

	"github.com/weirstream/weir/platform/store/blob"
)

// Limits of a ManifestCache, in encoded bytes. It keeps two generations, and drops the older one when the newer one is full.
const (
	maxCachedManifestBytes  = 256 << 10
	manifestGenerationBytes = 8 << 20
)

// ManifestCache keeps the last manifest that this process has written for each pipeline, so that frequent checkpoints do
// not read and decode their predecessors. Its manifests are shared and must not be modified. The zero value is ready for
// use, and it is safe for concurrent use.
type ManifestCache struct {
	mu           sync.Mutex
	newer, older map[string]cachedManifest // by pipeline
	newerBytes   int
}

type cachedManifest struct {
	*Manifest
	name   string
	digest Digest
	bytes  int
}

// Write is WriteManifest, and takes ownership of m.
func (c *ManifestCache) Write(ctx context.Context, store blob.Store, m *Manifest) (Digest, error) {
	written, err := writeManifest(ctx, store, m)
	if err != nil || written.bytes > maxCachedManifestBytes {
		return written.digest, err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	pipeline := m.Meta.Pipeline
	c.newerBytes += written.bytes - c.newer[pipeline].bytes
	if c.newer == nil || c.newerBytes > manifestGenerationBytes {
		c.older, c.newer, c.newerBytes = c.newer, map[string]cachedManifest{}, written.bytes
	}
	delete(c.older, pipeline)
	c.newer[pipeline] = written
	return written.digest, nil
}

// Read is ReadManifest, except that it may succeed for a manifest that is no longer in the store. c can be nil.
func (c *ManifestCache) Read(ctx context.Context, store blob.Store, name string, want Digest) (*Manifest, error) {
	if c != nil {
		pipeline, _, _ := strings.Cut(name, "/")
		c.mu.Lock()
		found, ok := c.newer[pipeline]
		if !ok {
			found = c.older[pipeline]
		}
		c.mu.Unlock()
		if found.name == name && found.digest == want {
			return found.Manifest, nil
		}
	}
	return ReadManifest(ctx, store, name, want)
}
