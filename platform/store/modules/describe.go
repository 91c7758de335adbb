package modules

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/weirstream/weir/abi"
	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/platform/base/memory"
	"github.com/weirstream/weir/wasmhost"
)

const defaultMemoryBytes = wasmhost.DefaultMemoryPages << 16

var errNoMemory = errors.New("the server has too little free memory to start the module; reduce what it loads at startup, or raise the server's memory limit")

// pushBudget grants an instance its default memory, and more only while the process has memory to spare.
type pushBudget struct {
	account     *memory.Account
	total, held int64
}

// ReserveMemory implements wasmhost.MemoryBudget.
func (b *pushBudget) ReserveMemory(size int64) error {
	if b.total+size > defaultMemoryBytes {
		if !b.account.ReserveSpillable(size) {
			return errNoMemory
		}
		b.held += size
	}
	b.total += size
	return nil
}

// ReleaseMemory implements wasmhost.MemoryBudget.
func (b *pushBudget) ReleaseMemory(size int64) {
	released := min(size, b.held)
	b.account.Release(released)
	b.total, b.held = b.total-size, b.held-released
}

// describe returns the manifest of a module and the memory that it uses after its start. Two instances with different clocks
// and random bytes must return the same manifest.
func (s *Store) describe(ctx context.Context, m *wasmhost.Module, assets []frame.Asset) (text []byte, memoryBytes uint64, err error) {
	var texts [2][]byte
	now := time.Now().UnixMicro()
	for i := range texts {
		options := wasmhost.CallOptions{ClockMicros: now + int64(i)*1e9}
		if texts[i], memoryBytes, err = s.describeOnce(ctx, m, assets, options); err != nil {
			return nil, 0, err
		}
	}
	if !bytes.Equal(texts[0], texts[1]) {
		return nil, 0, errors.New("two calls to weir_describe returned different results; its result must not depend on time, randomness or earlier calls")
	}
	return texts[0], memoryBytes, nil
}

// describeOnce uses the highest memory limit, because the limit of the pipelines that will use the module is unknown.
func (s *Store) describeOnce(ctx context.Context, m *wasmhost.Module, assets []frame.Asset, options wasmhost.CallOptions) (text []byte, memoryBytes uint64, err error) {
	in, err := m.Instantiate(ctx, wasmhost.InstanceOptions{MemoryPages: wasmhost.MaxMemoryPages, Budget: &pushBudget{account: s.Memory}})
	if err != nil {
		return nil, 0, err
	}
	defer func() { err = errors.Join(err, in.Close(ctx)) }()
	if len(assets) > 0 {
		minor, err := in.Minor(ctx)
		if err != nil {
			return nil, 0, err
		}
		if minor < abi.AssetsMinor {
			assets = nil
		}
	}
	out, err := in.Describe(ctx, describeRequest(assets), options)
	return bytes.Clone(out), in.Stats().MemoryBytes, cmp.Or(in.BudgetError(), err)
}
