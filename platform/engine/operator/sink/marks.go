package sink

import (
	"cmp"
	"errors"
	"slices"
	"sync"

	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/record/connector"
)

// markSet contains the newest mark of each writer and part. The slices are ordered by part and never modified.
type markSet map[connector.WriterID][]connector.Mark

func (s markSet) add(marks []connector.Mark) {
	for len(marks) > 0 {
		w, n := marks[0].Writer, 1
		for n < len(marks) && marks[n].Writer == w {
			n++
		}
		s[w], marks = newestMarks(s[w], marks[:n]), marks[n:]
	}
}

// newestMarks merges marks of one writer.
func newestMarks(earlier, later []connector.Mark) []connector.Mark {
	all := slices.Concat(later, earlier)
	slices.SortStableFunc(all, func(a, b connector.Mark) int {
		return cmp.Or(cmp.Compare(a.Part, b.Part), cmp.Compare(b.Checkpoint, a.Checkpoint))
	})
	return slices.CompactFunc(all, func(a, b connector.Mark) bool { return a.Part == b.Part })
}

func (s markSet) writers() []connector.WriterID {
	writers := make([]connector.WriterID, 0, len(s))
	for w := range s {
		writers = append(writers, w)
	}
	slices.SortFunc(writers, func(a, b connector.WriterID) int {
		return cmp.Or(cmp.Compare(a.Sink, b.Sink), cmp.Compare(a.Task, b.Task))
	})
	return writers
}

func marksOf(transactions []connector.Transaction) (marks []connector.Mark) {
	for _, t := range transactions {
		marks = append(marks, t.Marks...)
	}
	return marks
}

// markTracker keeps the marks that a task's destination must contain; see connector.Mark. A destination can return with
// older data after a failover, and only a missing mark reveals that published output is lost.
//
// A task stores the marks of the writers that it owns: writer i belongs to task i modulo the parallelism. A restored
// transaction can be dealt to another task, which then also tracks that writer's marks, but does not store them.
type markTracker struct {
	ctx     *operator.Context
	options uint64 // the fingerprint of the sink's configuration
	itemKey string // see MarkHeirs
	place   string // see Deps.Place

	mu        sync.Mutex
	published markSet
	promised  markSet // the marks of committed transactions, which are published before the next snapshot is acknowledged
	// inherited are the marks of the restored transactions of the task's writers. Whichever task publishes those, it has
	// done so when the next checkpoint is committed.
	inherited []connector.Mark
	// unconfirmed contains the fingerprints of writers whose marks were made with another configuration, which may have
	// named another destination. The same place at another address is expected to have the marks.
	unconfirmed map[connector.WriterID]uint64
}

func newMarkTracker(ctx *operator.Context) *markTracker {
	return &markTracker{ctx: ctx, published: markSet{}, promised: markSet{}, unconfirmed: map[connector.WriterID]uint64{}}
}

func (m *markTracker) owns(w connector.WriterID) bool {
	return w.Task%max(m.ctx.Parallelism, 1) == m.ctx.Task
}

func (m *markTracker) promise(marks []connector.Mark) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.promised.add(marks)
}

// add records marks that the destination contains durably.
func (m *markTracker) add(marks []connector.Mark) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.published.add(marks)
	for _, mark := range marks {
		delete(m.unconfirmed, mark.Writer)
	}
}

// settleInherited is called when a checkpoint after the restored one is committed.
func (m *markTracker) settleInherited() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.published.add(m.inherited)
	m.inherited = nil
}

// expect sets t.Previous. earlier contains the marks of the transactions that are published before t in the same epoch.
func (m *markTracker) expect(t *connector.Transaction, earlier markSet) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if t.Previous = m.published[t.Writer]; len(earlier[t.Writer]) > 0 {
		t.Previous = newestMarks(t.Previous, earlier[t.Writer])
	}
}

// all returns the published marks of the sink's rows and those of its dead letters.
func (m *markTracker) all() (rows, letters []connector.Mark) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, w := range m.published.writers() {
		if writesLetters(w) {
			letters = append(letters, m.published[w]...)
		} else {
			rows = append(rows, m.published[w]...)
		}
	}
	return rows, letters
}

// newest returns the last published transaction of each writer.
func (m *markTracker) newest() map[connector.WriterID]uint64 {
	m.mu.Lock()
	defer m.mu.Unlock()
	newest := map[connector.WriterID]uint64{}
	for w, marks := range m.published {
		for _, mark := range marks {
			newest[w] = max(newest[w], mark.Checkpoint)
		}
	}
	return newest
}

// excuse reports whether err is about a mark that is missing because the configuration now names another destination.
// If so, it forgets the writer's marks.
func (m *markTracker) excuse(err error) bool {
	var lost *connector.OutputLost
	if !errors.As(err, &lost) || lost.Found != 0 {
		return false
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	w := lost.Mark.Writer
	if _, changed := m.unconfirmed[w]; !changed {
		return false
	}
	m.ctx.Log.Info("the sink's options have changed and its destination contains none of its output, so it is treated as a new destination", "destination", lost.Destination)
	delete(m.unconfirmed, w)
	delete(m.published, w)
	return true
}
