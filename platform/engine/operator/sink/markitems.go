package sink

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/store/snapshot"
)

// writerMarks is an element of the JSON array in an item of the kind snapshot.KindMarks or snapshot.KindPendingMarks.
type writerMarks struct {
	Writer  connector.WriterID `json:"writer"`
	Options uint64             `json:"options"`
	Place   string             `json:"place,omitempty"` // see Deps.Place
	Marks   []storedMark       `json:"marks"`
}

type storedMark struct {
	Part       int             `json:"p,omitempty"`
	Checkpoint uint64          `json:"c"`
	Unix       int64           `json:"t,omitempty"`
	Detail     json.RawMessage `json:"d,omitempty"`
}

func storeMarks(marks []connector.Mark) []storedMark {
	stored := make([]storedMark, len(marks))
	for i, m := range marks {
		stored[i] = storedMark{Part: m.Part, Checkpoint: m.Checkpoint, Unix: max(m.Time.Unix(), 0), Detail: m.Detail}
	}
	return stored
}

func loadMarks(w connector.WriterID, stored []storedMark) []connector.Mark {
	marks := make([]connector.Mark, len(stored))
	for i, s := range stored {
		marks[i] = connector.Mark{Writer: w, Part: s.Part, Checkpoint: s.Checkpoint, Time: time.Unix(s.Unix, 0), Detail: s.Detail}
	}
	return marks
}

// restore reads the marks of the restored checkpoint, and sets those of its transactions. It reports whether the
// checkpoint has no record of the task's marks, which are then adopted from the destination.
func (m *markTracker) restore(config *Config, restored []connector.Transaction) (adopt bool, err error) {
	ctx := m.ctx
	m.options, m.itemKey = config.fingerprint(), strconv.Itoa(ctx.Task)+"/"+config.destinationKey()
	if ctx.RestoredFrom == 0 { // a savepoint can be restored next to any destination
		return false, nil
	}
	adopt = true
	for _, item := range ctx.Restored {
		if item.Kind != snapshot.KindMarks && item.Kind != snapshot.KindPendingMarks {
			continue
		}
		task, _, _ := strings.Cut(item.Key, "/")
		adopt = adopt && task != strconv.Itoa(ctx.Task)
		if item.Kind == snapshot.KindPendingMarks && ctx.Doubt == connector.AssumePublished {
			ctx.Meter.Ripe.Add(1) // the transactions may be skipped, so a checkpoint without their marks must follow
			continue
		}
		if err := m.restoreItem(item, restored); err != nil {
			return false, fmt.Errorf("cannot restore the marks of task %s: %w", task, err)
		}
	}
	return adopt, nil
}

func (m *markTracker) restoreItem(item snapshot.Item, restored []connector.Transaction) error {
	var writers []writerMarks
	if err := json.Unmarshal(slices.Concat(item.Data...), &writers); err != nil {
		return err
	}
	for _, w := range writers {
		if !m.owns(w.Writer) && !slices.ContainsFunc(restored, func(t connector.Transaction) bool { return t.Writer == w.Writer }) {
			continue
		}
		marks := loadMarks(w.Writer, w.Marks)
		if item.Kind == snapshot.KindMarks {
			m.published.add(marks)
			if w.Options != m.options && (w.Place == "" || w.Place != m.place) {
				m.unconfirmed[w.Writer] = w.Options
			}
			continue
		}
		if m.owns(w.Writer) {
			m.inherited = append(m.inherited, marks...)
		}
		for _, mark := range marks {
			if i := slices.IndexFunc(restored, func(t connector.Transaction) bool { return t.Writer == mark.Writer && t.Checkpoint == mark.Checkpoint }); i >= 0 {
				restored[i].Marks = newestMarks(restored[i].Marks, []connector.Mark{mark})
			}
		}
	}
	return nil
}

// before returns the marks that the destination contains when the current snapshot is ready.
func (m *markTracker) before() markSet {
	m.mu.Lock()
	defer m.mu.Unlock()
	before := maps.Clone(m.published)
	before.add(m.inherited)
	for _, marks := range m.promised {
		before.add(marks)
	}
	clear(m.promised) // the next barrier finds them again, or they are published by then
	return before
}

// items returns the task's marks for a snapshot. carried are the transactions that the snapshot contains.
// If always is set, there is an item even without marks, which spares the next attempt the adoption.
func (m *markTracker) items(before markSet, carried []connector.Transaction, always bool) ([]snapshot.Item, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	pending := markSet{}
	for _, t := range carried { // each transaction keeps its marks, because it can be published separately
		if len(t.Marks) > 0 {
			pending[t.Writer] = append(pending[t.Writer], t.Marks...)
		}
	}
	if !always && len(before)+len(pending) == 0 {
		return nil, nil
	}
	data, err := m.encode(before, m.unconfirmed)
	items := []snapshot.Item{{Kind: snapshot.KindMarks, Key: m.itemKey, Data: data}}
	if err != nil || len(pending) == 0 {
		return items, err
	}
	data, err = m.encode(pending, nil)
	return append(items, snapshot.Item{Kind: snapshot.KindPendingMarks, Key: m.itemKey, Data: data}), err
}

func (m *markTracker) encode(set markSet, unconfirmed map[connector.WriterID]uint64) ([][]byte, error) {
	if len(set) == 0 {
		return [][]byte{[]byte("[]")}, nil
	}
	writers := make([]writerMarks, 0, len(set))
	for _, id := range set.writers() {
		if !m.owns(id) {
			continue
		}
		w := writerMarks{Writer: id, Options: m.options, Place: m.place, Marks: storeMarks(set[id])}
		if options, ok := unconfirmed[id]; ok {
			w.Options, w.Place = options, ""
		}
		writers = append(writers, w)
	}
	data, err := json.Marshal(writers)
	if err != nil {
		return nil, fmt.Errorf("cannot encode the marks of task %d: %w", m.ctx.Task, err)
	}
	parts, _ := cut([][]byte{data})
	return parts, nil
}
