// Package omissions stores in checkpoints how much input each operator has left out of its results. See ADR 152.
package omissions

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"

	"github.com/weirstream/weir/platform/store/blob"
	"github.com/weirstream/weir/platform/store/snapshot"
)

// ItemKind is the kind of the snapshot item whose chunk is a Tally as JSON. A task without omissions writes no item.
const ItemKind = "omissions"

// MaxOperators limits a restored tally, which grows when edits replace operators.
const MaxOperators = 1000

// overflowID is the key under which the operators beyond MaxOperators are summed.
const overflowID = "(replaced operators)"

// Counts are cumulative over the life of the pipeline's state.
type Counts struct {
	Rejected  uint64 `json:"rejected,omitempty"`  // dead letters
	Retracted uint64 `json:"retracted,omitempty"` // dead letters that a retraction or a direct replay has closed
	Late      uint64 `json:"late,omitempty"`
	Gaps      uint64 `json:"gaps,omitempty"`
	Skipped   uint64 `json:"skipped,omitempty"` // messages in the gaps of known size
	// RepairedGaps is the value of Gaps at the end of the last resync.
	RepairedGaps uint64 `json:"repaired_gaps,omitempty"`
	// SplitsWithGaps is a lower bound of Gaps from the state of a source, which can be older than the counts.
	SplitsWithGaps uint64 `json:"splits_with_gaps,omitempty"`
}

// Entry describes the omissions of one operator.
type Entry struct {
	Counts
	Kind string `json:"kind"`
	// Since is when the first task that contributed to the counts was opened, in microseconds.
	Since int64 `json:"since"`
	// Results are the IDs of the views and sinks downstream. They remain affected if an edit removes the operator.
	Results []string `json:"results,omitempty"`
	// Tasks is indexed by TaskName. It is stored under the ID without columns.
	Tasks map[string]History `json:"tasks,omitempty"`
}

// Tally contains entries by operator ID. As in a dead letter, the invalid columns follow the ID if a source has decoded the
// others.
type Tally map[string]Entry

// Add adds e to the entry of an operator.
func (t Tally) Add(operator string, e Entry) {
	if old, ok := t[operator]; ok {
		e.Rejected += old.Rejected
		e.Retracted += old.Retracted
		e.Late += old.Late
		e.Gaps += old.Gaps
		e.RepairedGaps += old.RepairedGaps
		e.Skipped += old.Skipped
		e.SplitsWithGaps += old.SplitsWithGaps
		e.Tasks = mergeHistories(old.Tasks, e.Tasks)
		e.Since = min(e.Since, old.Since)
		e.Results = slices.Concat(e.Results, old.Results)
		slices.Sort(e.Results)
		e.Results = slices.Compact(e.Results)
	}
	t[operator] = e
}

// Item encodes the tally of a task.
func (t Tally) Item(task int) snapshot.Item {
	data, _ := json.Marshal(t) // it contains only integers and strings
	return snapshot.Item{Kind: ItemKind, Key: strconv.Itoa(task), Data: [][]byte{data}}
}

// Any reports whether a checkpoint contains omissions.
func Any(m *snapshot.Manifest) bool {
	return slices.ContainsFunc(m.Operators, func(o snapshot.OperatorState) bool { return len(m.Items(o.Operator, ItemKind)) > 0 })
}

// Read sums the tallies that the selected operators have stored in a checkpoint, which can be nil.
func Read(ctx context.Context, store blob.Store, m *snapshot.Manifest, selects func(operator string) bool) (Tally, error) {
	sum := Tally{}
	if m == nil {
		return sum, nil
	}
	for _, o := range m.Operators {
		if !selects(o.Operator) {
			continue
		}
		for _, ref := range m.Items(o.Operator, ItemKind) {
			var stored Tally
			item, err := snapshot.OpenItem(ctx, store, ref)
			if err == nil {
				err = json.Unmarshal(slices.Concat(item.Data...), &stored)
			}
			if err != nil {
				return nil, fmt.Errorf("read the counts of missing rows of operator %s: %w", o.Operator, err)
			}
			for id, e := range stored {
				sum.Add(id, e)
			}
		}
	}
	for id, e := range sum {
		e.Gaps, e.SplitsWithGaps = max(e.Gaps, e.SplitsWithGaps), 0
		sum[id] = e
	}
	return sum, nil
}

// Trim merges the oldest entries until at most MaxOperators remain.
func (t Tally) Trim() {
	for _, id := range slices.SortedFunc(maps.Keys(t), func(a, b string) int { return cmp.Compare(t[a].Since, t[b].Since) }) {
		if e := t[id]; len(t) > MaxOperators && id != overflowID {
			delete(t, id)
			e.Kind, e.Tasks = "", nil
			t.Add(overflowID, e)
		}
	}
}
