// Package backends opens keyed state in memory or on disk without exposing the backends' types. Go recompiles the generic
// trees of arena and disk in every package that can see their types, even through a pointer.
package backends

import (
	"github.com/weirstream/weir/platform/store/state"
	"github.com/weirstream/weir/platform/store/state/arena"
	"github.com/weirstream/weir/platform/store/state/auto"
	"github.com/weirstream/weir/platform/store/state/disk"
)

// Memory opens an empty backend in memory.
//
//go:noinline
func Memory(o state.Options) (state.Backend, error) { return arena.Open(o) }

// Auto opens an empty backend that moves its state to disk when o.Memory requires it, or immediately if onDisk is true.
//
//go:noinline
func Auto(o state.Options, onDisk bool, open func() (Disk, error)) (state.Backend, error) {
	return auto.Open(o, auto.Options{OnDisk: onDisk, Store: func() (*disk.Store, error) {
		d, err := open()
		if err != nil {
			return nil, err
		}
		return d.(store).Store, nil
	}})
}

// Disk is the directory and the memory that all state on disk shares.
type Disk interface {
	Close() error
}

// OpenDisk creates an empty state directory and deletes any files that a previous process left there.
func OpenDisk(o disk.StoreOptions) (Disk, error) {
	s, err := disk.OpenStore(o)
	if err != nil {
		return nil, err
	}
	return store{s}, nil
}

type store struct{ *disk.Store }
