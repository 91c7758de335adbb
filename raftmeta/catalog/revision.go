package catalog

import (
	"encoding/binary"
	"iter"
	"slices"
)

// Limits on the revision history.
const (
	MaxRevisions = 5  // per pipeline, including the current revision
	MaxByBytes   = 64 // the maximum length of the author
)

// PastRevision is an applied revision that is retained for rollback. Autoscaling decisions do not create one.
type PastRevision struct {
	UID      string    `json:"uid"`
	Revision Revision  `json:"rev"`
	By       string    `json:"by,omitempty"`     // a token ID; empty if it was not recorded, or for Weir itself
	Again    uint64    `json:"again,omitempty"`  // the earlier revision that this one restores
	Failed   *JobError `json:"failed,omitempty"` // why it was rolled back
}

// Number returns the user-visible revision number.
func (r *PastRevision) Number() uint64 { return r.Revision.first() }

func (r *PastRevision) key() string { return revisionKey(r.UID, r.Number()) }

func revisionKey(uid string, number uint64) string {
	return string(binary.BigEndian.AppendUint64([]byte(uid+"/"), number)) // so that keys sort by number
}

// PastRevision returns a retained revision.
func (s *State) PastRevision(uid string, number uint64) (*PastRevision, bool) {
	return s.revisions.get(revisionKey(uid, number))
}

// PastRevisions yields a pipeline's retained revisions, oldest first. An empty uid selects all pipelines.
func (s *State) PastRevisions(uid string) iter.Seq[*PastRevision] {
	return values(s.revisions, prefix(uid))
}

// TakenBack returns the failed revision whose rollback created the current one.
func (s *State) TakenBack(p *Pipeline) (*PastRevision, bool) {
	var before *PastRevision
	for r := range s.PastRevisions(p.UID) {
		if r.Number() < p.Current.first() {
			before = r
		}
	}
	return before, before != nil && before.Failed != nil
}

// Behind reports whether the job has never run its latest revision, so that its last checkpoint belongs to an earlier
// one.
func (p *Pipeline) Behind() bool { return p.Job.Last != nil && !p.Current.Covers(p.Job.Last.Revision) }

// wrote returns the revision that wrote a pipeline's last checkpoint, or nil if it is not retained.
func (tx *txn) wrote(p *Pipeline) *Revision {
	switch {
	case p.Job.Last == nil:
		return nil
	case !p.Behind():
		return &p.Current
	case !tx.Settings.keepsCheckpointRevision():
		return nil
	}
	var of *Revision
	for r := range tx.PastRevisions(p.UID) {
		if r.Number() <= p.Job.Last.Revision {
			of = &r.Revision
		}
	}
	if of != nil && of.Number != p.Job.Last.Revision && of.Load == nil { // only autoscaling creates numbers that are not retained
		return nil
	}
	return of
}

// remember retains a revision and drops the oldest ones above the limit. It keeps the base revision of a canary, so that a
// rollback is possible however often the share changes, and the revision of the last checkpoint, which describes that
// checkpoint's contents.
func (tx *txn) remember(r *PastRevision) {
	tx.revisions = tx.revisions.with(r.key(), r)
	under, wrote := tx.under(r), uint64(0)
	if p, ok := tx.Pipeline(r.UID); ok && tx.Settings.keepsCheckpointRevision() {
		if of := tx.wrote(p); of != nil {
			wrote = of.first()
		}
	}
	all := slices.Collect(tx.PastRevisions(r.UID))
	more := len(all) - MaxRevisions
	for _, old := range all {
		if more <= 0 {
			break
		}
		if old.Number() != under && old.Number() != wrote {
			tx.revisions = tx.revisions.without(old.key())
			more--
		}
	}
}

// under returns the base revision of the canary that r is or follows, or 0 if there is none.
func (tx *txn) under(r *PastRevision) uint64 {
	if before, ok := tx.PastRevision(r.UID, r.Revision.Before); ok && r.Revision.Canary == 0 {
		r = before
	}
	if r.Revision.Canary == 0 {
		return 0
	}
	return r.Revision.Before
}

// forget removes and returns all retained revisions of a pipeline.
func (tx *txn) forget(uid string) []*PastRevision {
	all := slices.Collect(tx.PastRevisions(uid))
	for _, r := range all {
		tx.revisions = tx.revisions.without(r.key())
	}
	return all
}

// revise retains a revision that a user has applied. It records the last successful revision before it, and the first revision
// from which tasks can be hot swapped to it. The previous revision can predate the history.
func (tx *txn) revise(what string, old, next *Pipeline, c *ApplyPipeline) error {
	if !tx.Settings.keepsRevisions() {
		return nil
	}
	if c.From == (StartFrom{}) && !c.Migrates {
		next.Current.Before = old.proven()
		if next.Current.Canary != 0 {
			next.Current.Before = old.whole()
		}
		if c.Alike {
			next.Current.Alike = old.Current.alike()
		}
	}
	if c.Alike && !slices.Equal(old.Current.Widths, next.Current.Widths) {
		return refuse(ErrInvalid, "%s: the revision is marked as a code-only change, but its parallelism (%v) differs from the previous parallelism (%v)", what, next.Current.Widths, old.Current.Widths)
	}
	if _, ok := tx.PastRevision(old.UID, old.Current.first()); !ok {
		tx.remember(&PastRevision{UID: old.UID, Revision: old.Current})
	}
	tx.remember(&PastRevision{UID: next.UID, Revision: next.Current, By: c.By, Again: c.Again})
	return nil
}

// succeedTo transfers the retained revisions of a pipeline to the successor that has taken its name.
func (tx *txn) succeedTo(next, gone *Pipeline) {
	if !tx.Settings.keepsRevisions() {
		return
	}
	by := ""
	for _, r := range tx.forget(next.UID) {
		by = r.By
	}
	for _, r := range tx.forget(gone.UID) {
		moved := *r
		moved.UID = next.UID
		tx.remember(&moved)
	}
	tx.remember(&PastRevision{UID: next.UID, Revision: next.Current, By: by})
}

// alike returns the first revision that had the same shape as this one.
func (r *Revision) alike() uint64 {
	if r.Alike != 0 {
		return r.Alike
	}
	return r.Number
}

// GoesOver reports whether the running tasks can be hot swapped to the current revision, which requires that only code
// differs.
func (p *Pipeline) GoesOver() bool {
	return p.Current.Alike != 0 && p.Current.Alike <= p.Job.Revision && p.Job.Revision < p.Current.Number
}

// proven returns the revision to which a new one can be rolled back. That is the current revision if it runs successfully, or
// its own rollback target if it has not taken a checkpoint yet.
func (p *Pipeline) proven() uint64 {
	job := &p.Job
	switch {
	case job.Last == nil:
		return 0
	case !p.Current.Covers(job.Last.Revision):
		return p.Current.Before
	case job.State == JobRunning || job.State == JobDormant || job.Rests || p.moves():
		return p.Current.first()
	}
	return 0
}

// whole returns the revision whose code all keys run, or ran before the current canary.
func (p *Pipeline) whole() uint64 {
	if p.Current.Canary != 0 {
		return p.Current.Before
	}
	return p.Current.first()
}

// Whole returns the revision that all keys would run without the canary.
func (s *State) Whole(p *Pipeline) *Revision {
	if p.Current.Canary != 0 {
		if r, ok := s.PastRevision(p.UID, p.Current.Before); ok {
			return &r.Revision
		}
	}
	return &p.Current
}

// OnTrial reports whether the current revision has not completed a checkpoint yet and the previous one ran successfully.
func (p *Pipeline) OnTrial() bool {
	last := p.Job.Last
	return p.Current.Before != 0 && last != nil && !p.Current.Covers(last.Revision)
}

// TakeBack rolls a pipeline back to the last successful revision after the current one failed before its first
// checkpoint. No checkpoint contains the failed revision's changes, so the state is as the earlier revision left it. A
// canary can also be rolled back later, because the previous code has been running on the same state throughout.
type TakeBack struct {
	At       int64     `json:"at"`
	UID      string    `json:"uid"`
	Attempt  uint64    `json:"attempt"`
	Revision uint64    `json:"revision"` // the failed revision
	Error    *JobError `json:"error"`
}

func (c *TakeBack) apply(tx *txn) error {
	p, what, err := tx.need("roll back pipeline", c.UID)
	if err != nil {
		return err
	}
	switch {
	case c.Attempt != p.Job.Attempt || c.Revision != p.Current.Number:
		return refuse(ErrStale, "%s: attempt %d of revision %d is outdated; the job is now on attempt %d of revision %d", what, c.Attempt, c.Revision, p.Job.Attempt, p.Current.Number)
	case c.Error == nil:
		return refuse(ErrInvalid, "%s: a reason is required", what)
	case !p.OnTrial() && p.Current.Canary == 0:
		return refuse(ErrConflict, "%s: either revision %d has already completed a checkpoint, or there is no earlier working revision to return to", what, c.Revision)
	case !slices.Contains(transitions[p.Job.State], JobRestarting):
		return &IllegalTransitionError{Pipeline: p.Name, From: p.Job.State, To: JobRestarting}
	}
	before, ok := tx.PastRevision(p.UID, p.Current.Before)
	if !ok {
		return refuse(ErrNotFound, "%s: revision %d is no longer retained", what, p.Current.Before)
	}
	reason := *c.Error
	reason.Text = cut(reason.Text)
	if failed, ok := tx.PastRevision(p.UID, p.Current.first()); ok {
		noted := *failed
		noted.Failed = &reason
		tx.remember(&noted)
	}
	next := p.clone()
	next.Current = before.Revision
	next.Current.Number, next.Current.Applied, next.Current.Load = p.Current.Number+1, c.At, before.Revision.Load.since(0)
	next.Current.Alike = 0
	if next.Current.Canary == 0 { // a canary can itself still be rolled back
		next.Current.Before = 0
	}
	tx.remember(&PastRevision{UID: p.UID, Revision: next.Current, Again: before.Number()})
	job := &next.Job
	job.move(JobRestarting, c.At)
	clear(job.Regions)
	job.Failures, job.Error, job.Rests = 0, &reason, false
	tx.result.UID, tx.result.Number = p.UID, next.Current.Number
	return tx.putPipeline(what, next)
}
