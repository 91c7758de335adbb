// Package matchstack stores what each current row of a changelog has matched, so that a retraction can repeat the output of
// its row after the other table has changed. Equal rows are interchangeable and form a stack in a map state:
//
//	| prefix | digest of the packed row 16 | complement of the position in the stack 8 | -> | value |
package matchstack

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"math"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/store/state"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

const (
	digestBytes   = 16
	positionBytes = 8
)

// State describes the state of a Stack whose entries expire after ttlMs, unless that is 0.
func State(left, right *schema.Schema, ttlMs int64) jobgraph.State {
	s := jobgraph.State{Name: "matches", Kind: "map", Form: "hosted", Codec: "sql matches", Value: left.String() + ";" + right.String()}
	if ttlMs > 0 {
		s.TTLMs, s.TTLOn = ttlMs, "write"
	}
	return s
}

// Stack accesses the stacks in one state.
type Stack struct {
	Backend state.Backend
	ID      state.ID

	key  []byte
	page []state.Element
}

// top returns the latest entry of a row, or nil. It leaves the common part of the row's keys in s.key.
func (s *Stack) top(slot state.Slot, prefix, row []byte) *state.Element {
	digest := sha256.Sum256(row)
	s.key = append(append(s.key[:0], prefix...), digest[:digestBytes]...)
	s.page = state.ScanPage(s.Backend, slot, s.ID, s.key, 1, s.page[:0])
	if len(s.page) == 0 || len(s.page[0].Key) != len(s.key)+positionBytes || !bytes.HasPrefix(s.page[0].Key, s.key) {
		return nil
	}
	return &s.page[0]
}

// Push adds a value for a packed row.
func (s *Stack) Push(slot state.Slot, prefix, row, value []byte) error {
	position := uint64(math.MaxUint64)
	if top := s.top(slot, prefix, row); top != nil {
		position = binary.BigEndian.Uint64(top.Key[len(s.key):]) - 1
	}
	s.key = binary.BigEndian.AppendUint64(s.key, position)
	if err := s.Backend.PutEntry(slot, s.ID, s.key, value); err != nil {
		return fmt.Errorf("cannot store a join row: %w", err)
	}
	return nil
}

// Pop removes and returns the latest value of a packed row, or returns false if it has none.
func (s *Stack) Pop(slot state.Slot, prefix, row []byte) ([]byte, bool) {
	top := s.top(slot, prefix, row)
	if top == nil {
		return nil, false
	}
	value := bytes.Clone(top.Value)
	s.key = append(s.key[:0], top.Key...)
	s.Backend.DeleteEntry(slot, s.ID, s.key)
	return value, true
}

// OutputKind returns the kind of a joined row. The halves of an update can have different numbers of matches, so they become a
// delete and an insert.
func OutputKind(left batch.Kind) batch.Kind {
	if batch.TakesBack(left) {
		return batch.Delete
	}
	return batch.Insert
}
