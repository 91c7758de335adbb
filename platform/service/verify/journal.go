package verify

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"hash/maphash"
	"slices"

	"github.com/weirstream/weir/platform/base/panics"
	"github.com/weirstream/weir/platform/connectors/shared/rowbuffer"
	"github.com/weirstream/weir/platform/engine/operator/sink"
	"github.com/weirstream/weir/platform/plan/physical"
	"github.com/weirstream/weir/platform/store/blob"
	"github.com/weirstream/weir/platform/store/snapshot"
)

const (
	// maxQueuedManifests bounds the checkpoints whose output a journal has yet to read.
	maxQueuedManifests = 256
	// MaxJournalEntries bounds the keys and transactions in a journal, each of which takes about 20 bytes.
	MaxJournalEntries = 4 << 20
)

var errLooseKey = errors.New("the table can treat different keys as equal, so the pipeline may have just written an extra row; stop the pipeline to delete such rows")

// journal records the keys that sinks write after the verified checkpoint, from the transactions in later checkpoints.
//
// A table cannot provide that information: a missing row is still missing after the pipeline has deleted its key.
type journal struct {
	blobs   blob.Store
	seed    maphash.Seed
	queue   chan func()
	sinks   map[string]*sinkJournal // by operator ID; owned by the goroutine that reads the queue
	entries int
}

type sinkJournal struct {
	key  *codec
	keys map[uint64]struct{} // a collision only postpones a repair
	// covered contains the transactions up to which all of a writer's keys have been recorded.
	covered map[mark]bool
	failure error
}

type mark struct {
	writer     string
	checkpoint uint64
}

// newJournal returns a journal that starts at the marks of the targets, and works until ctx is canceled.
func newJournal(ctx context.Context, blobs blob.Store, plan *physical.Plan, targets []*Target) *journal {
	j := &journal{blobs: blobs, seed: maphash.MakeSeed(), queue: make(chan func(), maxQueuedManifests), sinks: map[string]*sinkJournal{}}
	for _, t := range targets {
		if n := plan.Node(t.Operator); len(sinkKey(n)) > 0 {
			s := &sinkJournal{key: newCodec(inputOf(n), sinkKey(n)), keys: map[uint64]struct{}{}, covered: map[mark]bool{}}
			for writer, checkpoint := range t.Marks {
				s.covered[mark{writer, checkpoint}] = true
			}
			j.sinks[t.Operator] = s
		}
	}
	go func() {
		for {
			select {
			case step := <-j.queue:
				step()
			case <-ctx.Done():
				return
			}
		}
	}()
	return j
}

// observe queues a manifest without blocking. A manifest that is dropped or unreadable leaves its marks uncovered.
func (j *journal) observe(ctx context.Context, m *snapshot.Manifest) {
	select {
	case j.queue <- func() {
		for id, s := range j.sinks {
			s.failure = cmp.Or(s.failure, panics.Catch(func() error { return j.read(ctx, m, id, s) }))
		}
	}:
	default:
	}
}

func (j *journal) read(ctx context.Context, m *snapshot.Manifest, id string, s *sinkJournal) error {
	before, err := sink.StoredMarks(ctx, j.blobs, m, id, snapshot.KindMarks)
	if err != nil {
		return err
	}
	if err := s.checkCovered(before); err != nil {
		return err
	}
	transactions, err := sink.StoredTransactions(ctx, j.blobs, m, id)
	if err != nil {
		return err
	}
	for _, t := range transactions {
		if t, err = t.Loaded(ctx); err != nil {
			return err
		}
		for _, chunk := range t.Chunks {
			if err := j.addKeys(s, chunk); err != nil {
				return err
			}
		}
		s.covered[mark{t.Writer.String(), t.Checkpoint}] = true
		j.entries++
	}
	return nil
}

func (j *journal) addKeys(s *sinkJournal, chunk []byte) error {
	if j.entries > MaxJournalEntries {
		return fmt.Errorf("the pipeline wrote more than %d keys during the comparison", MaxJournalEntries)
	}
	b, err := rowbuffer.DecodeChanges(chunk)
	if err != nil {
		return err
	}
	defer b.Release()
	before := len(s.keys)
	for i := range b.Len() {
		s.keys[maphash.Bytes(j.seed, s.key.pack(b.Columns, b.Row(i)))] = struct{}{}
	}
	j.entries += len(s.keys) - before
	return nil
}

func (s *sinkJournal) checkCovered(marks map[string]uint64) error {
	for writer, checkpoint := range marks {
		if !s.covered[mark{writer, checkpoint}] {
			return fmt.Errorf("the keys that the pipeline wrote in checkpoint %d are unknown", checkpoint)
		}
	}
	return nil
}

// unchanged returns the corrections whose keys a sink has not written up to its current marks.
func (j *journal) unchanged(ctx context.Context, t *Target, corrections []Correction) ([]Correction, error) {
	done, kept := make(chan error, 1), slices.Clone(corrections)
	filter := func() {
		s := j.sinks[t.Operator]
		kept = slices.DeleteFunc(kept, func(c Correction) bool {
			_, written := s.keys[maphash.Bytes(j.seed, c.Key)]
			return written
		})
		if len(s.keys) > 0 && slices.ContainsFunc(kept, func(c Correction) bool { return c.Loose }) {
			done <- errLooseKey
			return
		}
		done <- cmp.Or(s.failure, s.checkCovered(t.Marks))
	}
	for queue := j.queue; ; queue = nil {
		select {
		case queue <- filter:
		case err := <-done:
			return kept, err
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		}
	}
}
