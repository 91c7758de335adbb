package worker

import (
	"cmp"
	"context"
	"iter"

	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/store/snapshot"
)

// newControl returns the checkpoint control of a job, whose events go to the callbacks of its first attempt here.
func (j *Job) newControl(s *Start) *operator.CheckpointControl {
	requested, pauseChanged := s.Requested, s.PauseChanged
	return &operator.CheckpointControl{
		Requested: func(r operator.CheckpointRequest) {
			if requested != nil {
				requested(j.Attempt(), r)
			}
		},
		PauseChanged: func() {
			for _, t := range j.Tasks() {
				t.WakeSource()
			}
			if pauseChanged != nil {
				pauseChanged()
			}
		},
	}
}

// Checkpoints returns the control through which the job's operators request checkpoints and pause its sources.
func (j *Job) Checkpoints() *operator.CheckpointControl { return j.control }

// UseLog sets whether the job's parts and compactions are written to the checkpoint log.
func (j *Job) UseLog(use bool) { j.logging.Store(use) }

// partID names objects that this worker writes.
func (j *Job) partID(id, attempt uint64) snapshot.PartID {
	return snapshot.PartID{
		Pipeline: j.uid, Checkpoint: id, Attempt: attempt, Worker: j.options.ID, Local: j.options.BucketInterval == 0, SpillDir: j.options.SpillDir,
		VolumeBits: cmp.Or(j.options.VolumeBits, snapshot.DefaultVolumeBits),
	}
}

// outputStore implements operator.OutputStore for the sinks of a region.
type outputStore struct{ region *region }

func (r *region) outputStore() operator.OutputStore {
	if r.start.Ephemeral {
		return nil
	}
	return outputStore{r}
}

func (s outputStore) LastUsedID() uint64 { return s.region.start.lastUsedID() }

// Write names the object after the transaction. That ID exceeds every checkpoint before the one that contains the
// transaction, so the sweeper keeps the object until then.
func (s outputStore) Write(ctx context.Context, transaction uint64, pieces iter.Seq[[]byte]) ([]snapshot.Chunk, error) {
	j := s.region.job
	j.mu.Lock()
	j.lastTransaction = max(j.lastTransaction, transaction+1)
	attempt := j.attempt
	j.mu.Unlock()
	return snapshot.WriteChunks(ctx, j.options.Blobs, j.partID(transaction, attempt), pieces)
}

func (s outputStore) Read(ctx context.Context, piece snapshot.Chunk) ([]byte, error) {
	return snapshot.OpenChunk(ctx, s.region.job.options.Blobs, piece)
}

func (r *region) retainedOutput() operator.RetainedOutput {
	if r.start.Newest == nil {
		return nil
	}
	return func(ctx context.Context, sink string) (items []snapshot.Item, err error) {
		m, err := r.newest()(ctx)
		if err != nil {
			return nil, err
		}
		for _, ref := range m.Items(sink, snapshot.KindRetained) {
			items = append(items, snapshot.Item{Kind: ref.Kind, Key: ref.Key, Stored: ref.Chunks})
		}
		return items, nil
	}
}

func (s *Start) lastUsedID() uint64 { return max(s.LastUsedID, s.RestoredFrom) }
