package sink

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/packed"
	"github.com/weirstream/weir/platform/store/snapshot"
)

// maxOmittedRows is the number of rejected rows that a task remembers. It cannot repair a loss that includes earlier ones.
const maxOmittedRows = 4096

// rowID is a hash of a row's values.
type rowID uint64

func idOfRow(b *batch.Batch, row int) rowID {
	sum := sha256.Sum256(packed.New(b.Schema).Append(nil, b.Columns, row))
	return rowID(binary.LittleEndian.Uint64(sum[:]))
}

// omission lists rows of retained output that the destination has rejected. They are dead letters, so a repair must
// neither write nor reject them again.
type omission struct {
	Tasks []int   `json:"tasks"` // of the writers; a task also publishes restored transactions of others
	First uint64  `json:"first"` // transaction IDs
	Last  uint64  `json:"last"`
	Rows  []rowID `json:"rows"` // nil if they were forgotten
}

// omissions are stored in one retained item per task, which is rewritten when they change.
type omissions struct {
	mu      sync.Mutex
	list    []omission // oldest first
	changed bool
	since   uint64 // the checkpoint that has the latest change
}

func (s *omissions) add(next omission) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.list, s.changed = append(s.list, next), true
	rows := 0
	for i := range slices.Backward(s.list) {
		if rows += len(s.list[i].Rows); rows > maxOmittedRows {
			var forgotten omission
			for _, m := range s.list[:i+1] {
				forgotten.cover(m.Last, m.Tasks...)
			}
			s.list = slices.Replace(s.list, 0, i+1, forgotten)
			return
		}
	}
}

func (m *omission) cover(transaction uint64, tasks ...int) {
	m.First, m.Last = min(m.First, transaction), max(m.Last, transaction)
	m.Tasks = slices.Compact(slices.Sorted(slices.Values(slices.Concat(m.Tasks, tasks))))
}

// rejectCommitted makes dead letters of the rows that a destination has rejected while it published some transactions.
func (o *Operator) rejectCommitted(ctx context.Context, refused *connector.Refused, of ...connector.Transaction) error {
	rows, err := o.letters.takeLate(ctx, nil, refused)
	if len(rows) == 0 || !o.republishes() {
		return err
	}
	m := omission{First: of[0].Checkpoint}
	for _, t := range of {
		m.cover(t.Checkpoint, t.Writer.Task)
	}
	for _, r := range rows {
		m.Rows = append(m.Rows, idOfRow(r.Of, r.Row))
	}
	o.retention.omissions.add(m)
	o.ctx.Meter.Ripe.Add(1) // causes a checkpoint
	return err
}

func (r *retention) omissionPrefix(task int) string {
	return fmt.Sprintf("omitted/%d/%d/%d/", r.revision, r.parallelism, task)
}

// omissionItems returns the item for a snapshot, if the task has omissions in output that is still retained.
func (r *retention) omissionItems(checkpoint, committed, oldest uint64) []snapshot.Item {
	s := &r.omissions
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(r.bundles) > 0 {
		oldest = min(oldest, r.bundles[0].first)
	}
	s.list = slices.DeleteFunc(s.list, func(m omission) bool { return m.Last < oldest && slices.Equal(m.Tasks, []int{r.task}) })
	if len(s.list) == 0 {
		return nil
	}
	if s.changed {
		s.changed, s.since = false, checkpoint
	}
	item := snapshot.Item{Kind: snapshot.KindRetained, Key: fmt.Sprint(r.omissionPrefix(r.task), s.since)}
	if s.since > committed {
		text, _ := json.Marshal(s.list) // it contains only integers
		item.Data = [][]byte{text}
	}
	return []snapshot.Item{item}
}

func (o *Operator) readOmissions(ctx context.Context, items []snapshot.Item, task int) (list []omission, err error) {
	prefix := o.retention.omissionPrefix(task)
	i := slices.IndexFunc(items, func(item snapshot.Item) bool {
		return item.Kind == snapshot.KindRetained && strings.HasPrefix(item.Key, prefix)
	})
	if i < 0 {
		return nil, nil
	}
	text, err := readPieces(ctx, o.ctx.OutputStore, items[i].Stored)
	if err == nil {
		err = json.Unmarshal(text, &list)
	}
	if err != nil {
		return nil, fmt.Errorf("cannot read the list of rejected rows: %w", err)
	}
	return list, nil
}

func (o *Operator) restoreOmissions() (err error) {
	if o.republishes() && !o.adopt && o.ctx.RestoredFrom > 0 {
		s := &o.retention.omissions
		s.list, err = o.readOmissions(o.background, o.ctx.Restored, o.ctx.Task)
		s.changed = true
	}
	return err
}

// allOmissions returns the omissions of this task, and the committed ones of the others.
func (o *Operator) allOmissions(ctx context.Context, items []snapshot.Item) ([]omission, error) {
	s := &o.retention.omissions
	s.mu.Lock()
	all := slices.Clone(s.list)
	s.mu.Unlock()
	for task := range o.ctx.Parallelism {
		if task == o.ctx.Task {
			continue
		}
		list, err := o.readOmissions(ctx, items, task)
		if err != nil {
			return nil, err
		}
		all = append(all, list...)
	}
	return all, nil
}

// omitRejected removes the rejected rows from a writer's transactions, and the transactions whose rejected rows are unknown.
func (o *Operator) omitRejected(transactions []connector.Transaction, omitted []omission) (_ []connector.Transaction, err error) {
	for _, m := range omitted {
		covers := func(t connector.Transaction) bool {
			return m.First <= t.Checkpoint && t.Checkpoint <= m.Last && slices.Contains(m.Tasks, t.Writer.Task)
		}
		if m.Rows == nil {
			transactions = slices.DeleteFunc(transactions, covers)
		}
		remaining := map[rowID]int{}
		for _, id := range m.Rows {
			remaining[id]++
		}
		for i, t := range slices.Backward(transactions) { // of equal rows, a unique index rejects the later ones
			if !covers(t) {
				continue
			}
			if transactions[i].Chunks, err = o.sinkHooks.OmitRows(t.Chunks, func(b *batch.Batch, row int) bool {
				id := idOfRow(b, row)
				if remaining[id] == 0 {
					return false
				}
				remaining[id]--
				return true
			}); err != nil {
				return nil, fmt.Errorf("cannot read the retained output: %w: %w", connector.ErrPermanent, err)
			}
		}
	}
	return transactions, nil
}
