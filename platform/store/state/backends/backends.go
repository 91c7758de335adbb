// Package backends opens keyed state in memory or on disk without exposing the backends' types. Go recompiles the generic
// trees of arena, pebble and Pebble itself in every package that can see their types, even through a pointer.
package backends

import (
	"github.com/weirstream/weir/platform/store/state"
	"github.com/weirstream/weir/platform/store/state/arena"
	"github.com/weirstream/weir/platform/store/state/pebble"
)

// Memory opens an empty backend in memory.
//
//go:noinline
func Memory(o state.Options) (state.Backend, error) { return arena.Open(o) }

// Disk opens backends that share a directory and a memory budget.
type Disk interface {
	Open(o state.Options) (state.Backend, error)
	Close() error
}

// OpenDisk creates an empty state directory and deletes any files that a previous process left there.
func OpenDisk(o pebble.StoreOptions) (Disk, error) {
	s, err := pebble.OpenStore(o)
	if err != nil {
		return nil, err
	}
	return disk{s}, nil
}

type disk struct{ *pebble.Store }

func (d disk) Open(o state.Options) (state.Backend, error) { return d.Store.Open(o) }
