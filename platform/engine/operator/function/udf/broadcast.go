package udf

import (
	"time"

	"github.com/weirstream/weir/abi/key"
	"github.com/weirstream/weir/abi/manifest"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/store/state"
)

// One operator, the keeper, handles the rows of a function's broadcast inputs. It runs in a stage with one task, so the
// rows have one order and one outcome, whatever a handler does. Their writes are stored in the keeper's state, under a key
// without columns, and are forwarded to all tasks of the function, each of which keeps a copy in memory.
//
//	rules --> keeper ==changes==> function, function, …  <--by key-- payments
//
// A barrier follows the same changes in every task. The keeper's snapshot therefore covers all copies, which have no
// snapshot of their own: a restored keeper first sends its entire state, whatever the current parallelism. See ADR 32.

// MaxBroadcastBytes is the maximum total size of a function's broadcast states. Every task holds
// them in memory and receives them again at each restart.
const MaxBroadcastBytes = 64 << 20

// HeadStart is how long a function's rows wait for the first read of its broadcast inputs if the end of their backlog
// is not marked by a barrier. Otherwise it is the time after which that barrier is requested.
const HeadStart = time.Second

// ChangeSchema is the schema of the broadcast state changes that are sent to the replicas. A change
// sets or deletes an entry, or clears the state if it has no key. The state holds marks the end of
// an atomic group of changes.
var ChangeSchema = schema.MustParse("state:int16,key:binary?,value:binary?")

const (
	changeState = iota
	changeKey
	changeValue
)

const holds = -1

// changeBytes is the approximate size of one batch of changes.
const changeBytes = 1 << 20

// ownKey finds the slot of the key without columns.
func ownKey(b state.Backend, slots []state.Slot) []state.Slot {
	return b.Resolve(state.Keys{Offsets: []int32{0, 0}}, []uint64{key.Hash(nil)}, slots)
}

// States returns the function's states that an operator with this configuration stores.
func (c *Config) States(f *manifest.Function) []manifest.State {
	if c.Broadcast {
		return f.BroadcastState
	}
	return f.State
}

func hasBroadcastInputs(f *manifest.Function) bool { return f.PlainInputs() < len(f.Inputs) }
