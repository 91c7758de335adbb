package snapshot

import (
	"errors"
	"fmt"
	"testing"

	"github.com/weirstream/weir/platform/store/blob"
	"github.com/weirstream/weir/platform/store/blob/memblob"
)

func TestTheManifestCacheKeepsOnlyRecentSmallManifests(t *testing.T) {
	var cache ManifestCache
	store, empty := memblob.New(memblob.Options{}), memblob.New(memblob.Options{})
	write := func(pipeline string, checkpoint uint64, bytes int) (cached func() bool) {
		item := ItemRef{Chunks: []Chunk{{Extent: Extent{Inline: make([]byte, bytes), Length: int64(bytes)}}}}
		m := &Manifest{
			Meta:      Meta{Pipeline: pipeline, Checkpoint: checkpoint},
			Operators: []OperatorState{{Tasks: []TaskState{{Groups: AllGroups(), Items: []ItemRef{item}}}}},
		}
		digest, err := cache.Write(t.Context(), store, m)
		if err != nil {
			t.Fatal(err)
		}
		return func() bool {
			if got, err := cache.Read(t.Context(), store, m.Name(digest), digest); err != nil || got.Meta != m.Meta {
				t.Fatalf("got %v and error %v, want %v", got, err, m.Meta)
			}
			_, err := cache.Read(t.Context(), empty, m.Name(digest), digest)
			return !errors.Is(err, blob.ErrNotFound)
		}
	}
	replaced, idle, large := write("busy", 1, 1), write("idle", 1, 1), write("large", 1, maxCachedManifestBytes)
	const size, filling = maxCachedManifestBytes / 2, 5 * manifestGenerationBytes / maxCachedManifestBytes
	var newest func() bool
	for i := range uint64(filling) {
		newest = write("busy", 2+i, size)
	}
	if replaced() || large() || !idle() || !newest() {
		t.Errorf("cached: replaced %t, large %t, idle %t, newest %t; want only the last two", replaced(), large(), idle(), newest())
	}
	for i := range filling {
		newest = write(fmt.Sprint("p", i), 1, size)
	}
	if idle() || !newest() {
		t.Errorf("cached after many other pipelines: idle %t, newest %t; want only the newest", idle(), newest())
	}
}
