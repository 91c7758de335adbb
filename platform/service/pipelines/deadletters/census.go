package deadletters

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"sync"

	"github.com/weirstream/weir/platform/engine/runtime/omissions"
	"github.com/weirstream/weir/platform/plan/planner"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/platform/service/topics"
	"github.com/weirstream/weir/platform/topics/jetstream"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// Handled identifies the dead letters that had been replayed or deleted at the time of a census.
type Handled struct {
	Incarnation uint64 `json:"incarnation"` // of the topic
	Replayed    idRuns `json:"replayed,omitempty"`
	Deleted     idRuns `json:"deleted,omitempty"`
}

func (h *Handled) has(id uint64) bool { return h.Replayed.has(id) || h.Deleted.has(id) }

// Counted is a dead letter in a census. Unless it is open, it was replayed or deleted since the previous census.
type Counted struct {
	Operator string // see deadletter.SplitOperator
	Time     int64
	Open     bool
}

// Census visits the stored dead letters that affect a pipeline's results. If a backfill has created the pipeline, cutover
// is the time at which it took over, and otherwise 0. A replayed dead letter stays open while its copy is pending.
func (s *Service) Census(ctx context.Context, p *catalog.Pipeline, cutover int64, previous Handled, copies *Copies, visit func(Counted)) (Handled, error) {
	t, err := s.letterTopic(ctx, p)
	if err != nil || t == nil {
		return previous, err
	}
	n, err := s.lettersNote(ctx, p)
	if err != nil {
		return previous, err
	}
	if previous.Incarnation != t.Incarnation {
		previous = Handled{}
	}
	now, own := Handled{t.Incarnation, n.Done, n.Gone}, catalog.Key(p.Namespace, p.Name)
	track := sync.OnceValue(func() error { return s.trackCopies(ctx, p, n, copies) })
	err = s.scan(ctx, p, 0, func(l *letter) error {
		inherited, open := l.time < p.Created || l.pipeline == own && l.time < cutover, !now.has(l.id)
		if !open && !inherited && !previous.has(l.id) && !now.Deleted.has(l.id) && !l.isDirect() {
			if err := track(); err != nil {
				return err
			}
			open = copies.pending
		}
		unrepaired := open && cutover != 0 && strings.HasPrefix(l.operator, planner.SinkID("")) // see Supersede
		closedByTask := now.Replayed.has(l.id) && l.isDirect()                                  // the checkpoints count it
		if !previous.has(l.id) && !closedByTask && (!inherited || unrepaired) {
			visit(Counted{l.storedOperator(), l.time, open})
		}
		return nil
	})
	if copies.pending {
		now.Replayed = previous.Replayed
	}
	return now, err
}

func (l *letter) storedOperator() string {
	if len(l.missing) == 0 {
		return l.operator
	}
	columns, _ := json.Marshal(l.missing) // plain data
	return l.operator + string(columns)
}

// TopicEnd returns a number that changes whenever a dead letter of the pipeline is written, replayed or deleted. It is 0
// if the topic has never contained one.
func (s *Service) TopicEnd(ctx context.Context, p *catalog.Pipeline) (uint64, error) {
	t, err := s.letterTopic(ctx, p)
	if err != nil || t == nil {
		return 0, err
	}
	return jetstream.End(ctx, s.Options.Topics.Conn(), topics.Convert(t))
}

// ReadTally returns the counts of missing rows in a pipeline's last checkpoint.
func (s *Service) ReadTally(ctx context.Context, p *catalog.Pipeline) (omissions.Tally, error) {
	m, err := pipelines.ReadViewManifest(ctx, s.Options.Blobs, p, s.Options.ManifestName)
	if err != nil {
		return nil, fmt.Errorf("read the last checkpoint: %w", err)
	}
	return omissions.Read(ctx, s.Options.Blobs, m, func(string) bool { return true })
}
