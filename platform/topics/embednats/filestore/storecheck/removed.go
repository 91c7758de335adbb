package storecheck

import (
	"errors"
	"math"
	"slices"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/weirstream/weir/platform/topics/embednats/filestore/blockfile"
)

// FirstBlock returns the number of a store's oldest block, or 0.
func (s Store) FirstBlock() uint64 {
	numbers, _ := s.blocks() // the other checks report an unreadable directory
	if len(numbers) == 0 {
		return 0
	}
	return numbers[0]
}

// Removed returns a sequence of each gap in the files for which NATS still counts messages, which retention cannot cause. It
// examines the gaps that some blocks have left, or all gaps and both ends if numbers is nil.
func (o Open) Removed(numbers []uint64) (sequences []uint64) {
	if numbers != nil && len(numbers) == 0 {
		return nil
	}
	var state server.StreamState
	o.State.FastState(&state)
	present, _ := o.Store.blocks() // Check reports an unreadable directory
	o.State = withoutLost{o.State}
	for i := range len(present) + 1 { // the gap before present[i]
		after, before := uint64(0), uint64(math.MaxUint64)
		if i > 0 {
			after = present[i-1]
		}
		if i < len(present) {
			before = present[i]
		}
		if after+1 == before || numbers != nil && !slices.ContainsFunc(numbers, func(n uint64) bool { return after < n && n < before }) {
			continue
		}
		want := o.Store.around(present, i)
		if want.From, want.To = max(want.From, state.FirstSeq), min(want.To, state.LastSeq); want.From > want.To {
			continue
		}
		if _, _, err := NewVerifier().Check(o, want); err != nil {
			if damage, ok := errors.AsType[*Damage](err); ok && damage.Missing.From > 0 {
				sequences = append(sequences, damage.Missing.From)
			}
		}
	}
	return sequences
}

// around returns a range that includes every message between the blocks present[i-1] and present[i].
func (s Store) around(present []uint64, i int) Range {
	r := Range{1, math.MaxUint64}
	for _, n := range slices.Backward(present[:i]) {
		if first, _ := blockfile.FirstSequence(s.blockPath(n)); first > 0 {
			r.From = first
			break
		}
	}
	for _, n := range present[i:] {
		if first, _ := blockfile.FirstSequence(s.blockPath(n)); first > 0 {
			r.To = first - 1
			break
		}
	}
	return r
}

// withoutLost omits the messages that NATS has already dropped.
type withoutLost struct{ StreamState }

func (w withoutLost) State() server.StreamState {
	state := w.StreamState.State()
	state.Lost = nil
	return state
}

// MissingBlocks describes the result of Open.Removed for a stream that has reached the sequence last.
func (s Store) MissingBlocks(removed []uint64, last uint64) *Damage {
	d := damagef("a file in %s is missing, and has lost message %d", s.path(blockDir), removed[0])
	d.Removed, d.Last = removed, last
	return d
}
