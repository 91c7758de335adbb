package udf

import "github.com/weirstream/weir/wasmhost"

var _ wasmhost.MemoryBudget = (*overlay)(nil)

// ReserveMemory implements wasmhost.MemoryBudget with the operator's account.
func (h *overlay) ReserveMemory(bytes int64) error { return h.r.ctx.Memory.Reserve(bytes) }

// ReleaseMemory implements wasmhost.MemoryBudget.
func (h *overlay) ReleaseMemory(bytes int64) { h.r.ctx.Memory.Release(bytes) }
