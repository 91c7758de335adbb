package rowqueue

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"fmt"

	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/store/state"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// A retraction must repeat the output of the row that it retracts, which a new call might not return. If the input is a
// changelog, the operator therefore stores the result of each current row:
//
//	results: | digest of the packed row 16 | -> | number of equal rows 8 | result of the first |
//	results: | digest 16 | n 8 |              -> | result of the equal row number n, from 1 |
//
// The planner includes the columns that distinguish rows, so equal rows are interchangeable. A retraction removes the last.
const resultsState state.ID = 1

const (
	digestBytes = 16
	countBytes  = 8
	// maxResultBytes is the size limit of a result that must be stored.
	maxResultBytes = state.MaxValueBytes - countBytes
)

const unmatchedRetraction = "cannot retract the row, because no equal row has been inserted since the function was added to the query; " +
	"if the source is a changelog, declare its PRIMARY KEY"

// ChangelogStates returns the states of a queue whose input contains retractions, given those of States.
func ChangelogStates(states []jobgraph.State) []jobgraph.State {
	results := states[queueState]
	results.Name = "results"
	return append(states, results)
}

// IsChangelog reports whether the states are those of ChangelogStates.
func IsChangelog(states []jobgraph.State) bool { return len(states) > int(resultsState) }

// headComplete reports whether the first row can leave. The two rows of an update leave together, so that no checkpoint
// has only the retraction.
func (o *Operator) headComplete() bool {
	if len(o.queue.Rows) > 1 && o.queue.Rows[0].kind == batch.UpdateBefore && o.queue.Rows[1].kind == batch.UpdateAfter {
		return o.queue.Rows[1].complete()
	}
	return o.queue.Rows[0].complete()
}

// unchanged reports whether the row at an index of the queue completes an update that changes none of its columns.
func (o *Operator) unchanged(i int) bool {
	return i > 0 && i < len(o.queue.Rows) && o.queue.Rows[i].kind == batch.UpdateAfter && o.queue.Rows[i-1].kind == batch.UpdateBefore &&
		bytes.Equal(o.queue.Rows[i].row, o.queue.Rows[i-1].row)
}

// mayKeepResult reports whether the row at an index is unchanged and not known to have failed. Earlier rows can still replace
// its result, so completeUnchangedHead decides whether it requires a call.
func (o *Operator) mayKeepResult(i int) bool {
	if !o.unchanged(i) {
		return false
	}
	previous, _ := o.resultsOf(o.queue.Rows[i].row).last() // completeUnchangedHead reports the error
	return previous == nil || previous[0] != TagFailed
}

// completeUnchangedHead gives an unchanged row at the head of the queue its previous result, or retries its failed call.
func (o *Operator) completeUnchangedHead() error {
	if !o.unchanged(1) || !o.queue.Rows[1].unstarted() {
		return nil
	}
	e := o.queue.Rows[1]
	previous, err := o.resultsOf(e.row).last()
	switch {
	case err != nil:
		return err
	case previous == nil || previous[0] == TagFailed:
		return o.start(e)
	}
	o.setResult(e, previous)
	return nil
}

// exchangeResult stores the result of a row that leaves the queue, or removes that of the row that it retracts. It returns the
// result, or nil if the row retracts one that has failed.
func (o *Operator) exchangeResult(e *entry) ([]byte, error) {
	results := o.resultsOf(e.row)
	if batch.TakesBack(e.kind) {
		result, err := results.pop()
		switch {
		case err != nil:
			return nil, err
		case result == nil:
			return Failure(unmatchedRetraction), nil
		case result[0] == TagFailed:
			return nil, nil
		}
		return result, nil
	}
	result := e.result
	if len(result) > maxResultBytes {
		result = Failure(fmt.Sprintf("the result has %d bytes, but the limit for updating input is %d", len(result), maxResultBytes))
	}
	return result, results.push(result)
}

// resultStack contains the stored results of equal rows.
type resultStack struct {
	backend state.Backend
	slot    state.Slot
	digest  []byte
	count   uint64
	first   []byte
	err     error // of reading count and first
}

func (o *Operator) resultsOf(row []byte) *resultStack {
	digest := sha256.Sum256(row)
	s := &resultStack{backend: o.ctx.State, slot: o.slot(), digest: digest[:digestBytes:digestBytes]}
	if value, ok := s.backend.GetEntry(s.slot, resultsState, s.digest); ok && len(value) > countBytes {
		s.count, s.first = binary.LittleEndian.Uint64(value), bytes.Clone(value[countBytes:])
	} else if ok {
		s.err = errDamagedResult
	}
	return s
}

var errDamagedResult = fmt.Errorf("cannot read a stored result: %w", state.ErrDamaged)

func (s *resultStack) key(n uint64) []byte { return binary.BigEndian.AppendUint64(s.digest, n) }

// last returns the latest result, or nil.
func (s *resultStack) last() ([]byte, error) {
	if s.count < 2 {
		return s.first, s.err
	}
	value, _ := s.backend.GetEntry(s.slot, resultsState, s.key(s.count-1))
	if len(value) == 0 {
		return nil, errDamagedResult
	}
	return bytes.Clone(value), nil
}

func (s *resultStack) push(result []byte) error {
	if s.err != nil {
		return s.err
	}
	if s.count == 0 {
		s.first = result
	} else if err := s.put(s.key(s.count), result); err != nil {
		return err
	}
	return s.setCount(s.count + 1)
}

// pop removes and returns the latest result, or nil.
func (s *resultStack) pop() ([]byte, error) {
	result, err := s.last()
	if result == nil {
		return nil, err
	}
	if s.count == 1 {
		s.backend.DeleteEntry(s.slot, resultsState, s.digest)
		return result, nil
	}
	s.backend.DeleteEntry(s.slot, resultsState, s.key(s.count-1))
	return result, s.setCount(s.count - 1)
}

func (s *resultStack) setCount(count uint64) error {
	return s.put(s.digest, append(binary.LittleEndian.AppendUint64(nil, count), s.first...))
}

func (s *resultStack) put(key, value []byte) error {
	if err := s.backend.PutEntry(s.slot, resultsState, key, value); err != nil {
		return fmt.Errorf("cannot store a result: %w", err)
	}
	return nil
}
