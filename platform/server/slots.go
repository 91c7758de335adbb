package server

import "github.com/weirstream/weir/raftmeta/catalog"

// The default number of slots. A small SQL pipeline requires about a quarter of this memory.
const (
	minDefaultSlots = 64
	bytesPerSlot    = 8 << 20
	slotsPerCPU     = 512
)

// defaultSlots returns how many small pipelines a server can run.
func defaultSlots(memoryBytes int64, cpus int) int {
	return max(minDefaultSlots, min(int(memoryBytes/bytesPerSlot), cpus*slotsPerCPU, catalog.MaxSlots))
}
