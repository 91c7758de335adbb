package catalog

import "slices"

// FoldCheckpoint records that a logged checkpoint has been copied to the object store. The copy becomes the newest
// retained checkpoint. A job that has tasks continues from Last, which does not change.
type FoldCheckpoint struct {
	At  int64  `json:"at"`
	UID string `json:"uid"`
	// Checkpoint is the logged checkpoint, with the manifest of its copy.
	Checkpoint Checkpoint `json:"checkpoint"`
	// Base is the ID of Job.Durable when the copy was started. The copy can refer to the objects of that checkpoint.
	Base uint64 `json:"base,omitempty"`
}

func (c *FoldCheckpoint) apply(tx *txn) error {
	p, what, err := tx.need("record the checkpoint copy of pipeline", c.UID)
	if err != nil {
		return err
	}
	last, durable, cp := p.Job.Last, p.Job.Durable(), c.Checkpoint
	switch {
	case cp.Logged || cp.Manifest.IsZero():
		return refuse(ErrInvalid, "%s: checkpoint %d has no manifest in the object store", what, cp.ID)
	case last == nil || !last.Logged || last.Attempt != cp.Attempt || cp.ID > last.ID:
		return refuse(ErrStale, "%s: checkpoint %d of attempt %d is not in the checkpoint log", what, cp.ID, cp.Attempt)
	case durable.ID != c.Base || cp.ID <= durable.ID:
		return refuse(ErrStale, "%s: checkpoint %d was copied as an increment to checkpoint %d, but the latest checkpoint in the object store is %d", what, cp.ID, c.Base, durable.ID)
	}
	next := p.clone()
	next.retain(tx, &cp)
	next.Job.leaveLog(tx)
	return tx.putState(next)
}

// leaveLog ends the dependency of a job on the checkpoint log, if no task is reading from there.
func (j *Job) leaveLog(tx *txn) {
	if tx.Settings.leavesCheckpointLog() && !j.RunsAny() {
		j.useCopy()
	}
}

// useCopy replaces a logged last checkpoint with its copy in the object store, if that exists.
func (j *Job) useCopy() {
	if j.Last != nil && j.Last.Logged && !j.Unfolded() {
		j.Last, j.Retained = new(j.Retained[0]), slices.Clone(j.Retained[1:])
	}
}

// retain adds a checkpoint, if it is not nil or logged, to the retained ones, and drops the oldest ones.
func (p *Pipeline) retain(tx *txn, cp *Checkpoint) {
	job, keep := &p.Job, p.Current.Retain
	if cp != nil && !cp.Logged {
		job.Retained = slices.Concat([]Checkpoint{*cp}, job.Retained)
	}
	if job.Last.Logged {
		keep = max(keep, 1)
	}
	if len(job.Retained) > keep {
		tx.result.Dropped = append(tx.result.Dropped, job.Retained[keep:]...)
		job.Retained = job.Retained[:keep:keep]
	}
}

// Durable returns the newest checkpoint that refers only to the object store. Its ID is 0 if there is none.
func (j *Job) Durable() Checkpoint {
	switch {
	case j.Last != nil && !j.Last.Logged:
		return *j.Last
	case len(j.Retained) > 0:
		return j.Retained[0]
	}
	return Checkpoint{}
}

// Unfolded reports whether the last checkpoint exists only in the checkpoint log.
func (j *Job) Unfolded() bool { return j.Last != nil && j.Last.ID > j.Durable().ID }

// Checkpoints returns the last and the retained checkpoints, newest first, with each ID once.
func (j *Job) Checkpoints() []Checkpoint {
	return slices.CompactFunc(j.kept(), func(a, b Checkpoint) bool { return a.ID == b.ID })
}
