package agent

import (
	"errors"
	"testing"

	"github.com/weirstream/weir/platform/store/blob"
	"github.com/weirstream/weir/platform/store/blob/memblob"
	"github.com/weirstream/weir/platform/store/snapshot"
)

func TestStateThatExceedsTheCacheIsNotPrefetched(t *testing.T) {
	m := &snapshot.Manifest{Operators: []snapshot.OperatorState{{Operator: "count", Segments: []snapshot.SegmentRef{
		{Extent: snapshot.Extent{Object: "missing", Length: 2000}, TailBytes: 100, Groups: snapshot.Groups{Last: 255}},
	}}}}
	half := []statePart{{"count", snapshot.Groups{Last: 127}}}
	// The store is empty, so any attempt to fetch the segment fails.
	for capacity, want := range map[int64]error{999: nil, 1000: blob.ErrNotFound} {
		a := &Agent{options: Options{Blobs: memblob.New(memblob.Options{}), CacheBytes: func() int64 { return capacity }}}
		if err := a.warm(t.Context(), m, nil, half); !errors.Is(err, want) {
			t.Errorf("with a cache of %d bytes: got %v, want %v", capacity, err, want)
		}
	}
}
