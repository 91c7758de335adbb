// Package largerow stores rows that exceed the size limit of a state value. The value state has the first
// state.MaxValueBytes bytes, so smaller rows are plain values and require no further access.
//
//	value state:  | first part |
//	State:        0x00 -> | second part |, 0x01 -> | third part |, ...
package largerow

import (
	"slices"

	"github.com/weirstream/weir/platform/store/state"
)

// State names the state with the remaining parts. It must sort before the name of the value state; see Assembler.
const State = "overflow"

const maxParts = 16

// MaxBytes returns the size limit of a row. narrow is operator.Context.NarrowKeys: such jobs can run on releases that do not
// read State.
func MaxBytes(narrow bool) int {
	if narrow {
		return state.MaxValueBytes
	}
	return maxParts * state.MaxValueBytes
}

// Store keeps one row per key.
type Store struct {
	Backend         state.Backend
	Value, Overflow state.ID
}

// Get returns the row of a key, which is valid until the next write.
func (s *Store) Get(slot state.Slot) (row []byte, found bool) {
	if row, found = s.Backend.Get(slot, s.Value); len(row) == state.MaxValueBytes {
		row = slices.Clone(row)
		for _, part := range s.Backend.Scan(slot, s.Overflow, nil) {
			row = append(row, part...)
		}
	}
	return row, found
}

// Put replaces the row of a key. previousBytes is the length of the row that Get returns.
func (s *Store) Put(slot state.Slot, row []byte, previousBytes int) error {
	if max(previousBytes, len(row)) >= state.MaxValueBytes {
		s.Backend.Clear(slot, s.Overflow)
	}
	first, index := min(len(row), state.MaxValueBytes), byte(0)
	for part := range slices.Chunk(row[first:], state.MaxValueBytes) {
		if err := s.Backend.PutEntry(slot, s.Overflow, []byte{index}, part); err != nil {
			return err
		}
		index++
	}
	return s.Backend.Put(slot, s.Value, row[:first])
}

// Clear deletes the row of a key. previousBytes is the length of the row that Get returns.
func (s *Store) Clear(slot state.Slot, previousBytes int) {
	if previousBytes > state.MaxValueBytes {
		s.Backend.Clear(slot, s.Overflow)
	}
	s.Backend.Clear(slot, s.Value)
}

// Assembler joins the parts of rows in a checkpoint, whose entries are ordered by key hash, state name, key and entry key.
type Assembler struct {
	ValueState string

	overflow map[string][]byte // by key, because hashes can collide
}

// Add returns the row that an entry completes, if any.
func (a *Assembler) Add(e *state.Entry) (row []byte, complete bool) {
	if e.State == State {
		if a.overflow == nil {
			a.overflow = map[string][]byte{}
		}
		a.overflow[string(e.Key)] = append(a.overflow[string(e.Key)], e.Value...)
	}
	if e.State != a.ValueState {
		return nil, false
	}
	if row = e.Value; len(row) == state.MaxValueBytes {
		row = slices.Concat(row, a.overflow[string(e.Key)])
		delete(a.overflow, string(e.Key))
	}
	return row, true
}
