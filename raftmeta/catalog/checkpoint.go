package catalog

import "slices"

// MaxReservation limits the checkpoint IDs that are reserved at once. A leader skips many after a long downtime.
const MaxReservation = 1 << 40

// Range is a range of checkpoint ids, both ends included. The zero value is empty: ids begin at 1.
type Range struct {
	First uint64 `json:"first"`
	Last  uint64 `json:"last"`
}

// Contains tells whether an id lies in the range.
func (r Range) Contains(id uint64) bool { return id != 0 && id >= r.First && id <= r.Last }

// Checkpoint is a committed checkpoint. Its names in the log are short: a pipeline holds several.
type Checkpoint struct {
	ID        uint64 `json:"id"`
	Attempt   uint64 `json:"a"`
	Manifest  Digest `json:"m"`
	Revision  uint64 `json:"r"` // of the pipeline, that wrote it
	Time      int64  `json:"t"`
	NextTimer int64  `json:"w,omitempty"` // the earliest processing-time timer in it
	// Logged means that the manifest is in the checkpoint log, and can refer to other objects there. Only Job.Last can be
	// logged; see FoldCheckpoint.
	Logged bool `json:"l,omitempty"`
}

// ReserveCheckpoints reserves the next Count ids of a pipeline for the leader
// that asks; Result.Range has them. Ids are monotone for ever: those left in an
// older range are never used, and what was triggered with them can no longer be committed.
type ReserveCheckpoints struct {
	At    int64  `json:"at"`
	UID   string `json:"uid"`
	Count uint64 `json:"count"`
}

func (c *ReserveCheckpoints) apply(tx *txn) error {
	p, what, err := tx.need("reserve checkpoints of pipeline", c.UID)
	if err != nil {
		return err
	}
	if limit := tx.Settings.reservationLimit(); c.Count < 1 || c.Count > limit {
		return refuse(ErrInvalid, "%s: cannot reserve %d checkpoint IDs; the number must be between 1 and %d", what, c.Count, limit)
	}
	next := p.clone()
	next.Job.Reserved = Range{First: p.Job.Reserved.Last + 1, Last: p.Job.Reserved.Last + c.Count}
	tx.result.UID, tx.result.Range = p.UID, next.Job.Reserved
	return tx.putState(next)
}

// CommitCheckpoints commits completed checkpoints, of many pipelines in one
// entry. Each item stands alone: what does not fit is in Result.Refused.
type CommitCheckpoints struct {
	At    int64    `json:"at"`
	Items []Commit `json:"items"`
}

// Commit is one completed checkpoint.
type Commit struct {
	UID       string `json:"uid"`
	ID        uint64 `json:"id"`
	Attempt   uint64 `json:"attempt"`
	Manifest  Digest `json:"manifest"`
	NextTimer int64  `json:"next_timer,omitempty"`
	// Prepared tells that it holds sink transactions; without any it is published by its commit.
	Prepared bool `json:"prepared,omitempty"`
	// Revision is what the tasks run behind this checkpoint, where they have gone over at it; zero: the same as before.
	Revision uint64 `json:"revision,omitempty"`
	// Published is the previous checkpoint, if its publication is recorded by this entry instead of its own.
	Published uint64 `json:"published,omitempty"`
	// LastTransaction is the highest transaction ID of the checkpoint, if it exceeds ID. A sink that splits its output
	// numbers the parts with the following IDs, so they are never given to a checkpoint.
	LastTransaction uint64 `json:"last_transaction,omitempty"`
	// Logged becomes Checkpoint.Logged.
	Logged bool `json:"logged,omitempty"`
	// Overtakes allows the commit although an earlier checkpoint of the attempt is not published, whose remaining output
	// this one then contains.
	Overtakes bool `json:"overtakes,omitempty"`
}

// LastUsedID returns an ID that is at least that of every committed checkpoint and transaction, and below that of every
// checkpoint that can still be committed.
func (j *Job) LastUsedID() uint64 { return max(j.Newest, max(j.Reserved.First, 1)-1) }

func (c *CommitCheckpoints) apply(tx *txn) error {
	for i := range c.Items {
		item := &c.Items[i]
		if err := tx.commit(c.At, item); err != nil {
			tx.result.Refused = append(tx.result.Refused, Refusal{UID: item.UID, ID: item.ID, Err: err})
		}
	}
	return nil
}

func (tx *txn) commit(at int64, c *Commit) error {
	p, what, err := tx.need("commit checkpoint of pipeline", c.UID)
	if err != nil {
		return err
	}
	job := &p.Job
	switch {
	case c.Attempt != job.Attempt:
		return refuse(ErrStale, "%s: checkpoint %d belongs to attempt %d, but the current attempt is %d", what, c.ID, c.Attempt, job.Attempt)
	case !job.State.HasTasks():
		return refuse(ErrStale, "%s: checkpoint %d cannot be committed while the job is %s", what, c.ID, job.State)
	case c.ID <= job.Newest:
		return refuse(ErrStale, "%s: checkpoint %d is not newer than the committed checkpoint %d", what, c.ID, job.Newest)
	case !job.Reserved.Contains(c.ID):
		return refuse(ErrStale, "%s: checkpoint %d is outside the reserved ID range (%d to %d); another leader made the reservation", what, c.ID, job.Reserved.First, job.Reserved.Last)
	case job.Unpublished() && c.Published != job.Last.ID && (!c.Overtakes || job.Last.Attempt != c.Attempt):
		return refuse(ErrUnpublished, "%s: checkpoint %d must wait until the output of checkpoint %d is published", what, c.ID, job.Last.ID)
	case c.Manifest.IsZero():
		return refuse(ErrInvalid, "%s: checkpoint %d has no manifest", what, c.ID)
	case c.Revision != 0 && (c.Revision <= job.Revision || c.Revision > p.Current.Number):
		return refuse(ErrInvalid, "%s: checkpoint %d cannot switch from revision %d to revision %d; the latest revision is %d", what, c.ID, job.Revision, c.Revision, p.Current.Number)
	}
	next := p.clone()
	done := &next.Job
	if job.Unpublished() && c.Published == job.Last.ID {
		done.Publish, done.Doubt = c.Published, ""
	}
	if c.LastTransaction > c.ID {
		done.Reserved = Range{First: c.LastTransaction + 1, Last: max(job.Reserved.Last, c.LastTransaction)}
	}
	done.Last = &Checkpoint{ID: c.ID, Attempt: c.Attempt, Manifest: c.Manifest, Revision: job.Revision, Time: at, NextTimer: c.NextTimer, Logged: c.Logged}
	next.retain(tx, job.Last)
	done.Newest, done.Base, done.LossAccepted, done.RepeatsAccepted, done.Resumed = c.ID, nil, false, false, false
	if c.Revision != 0 {
		done.Revision = c.Revision
	}
	if !c.Prepared {
		done.Publish = c.ID
	}
	return tx.putState(next)
}

// PublishCheckpoints records that the output of checkpoints is visible in whole. Saying it again changes nothing.
type PublishCheckpoints struct {
	At    int64         `json:"at"`
	Items []Publication `json:"items"`
}

// Publication names one checkpoint.
type Publication struct {
	UID string `json:"uid"`
	ID  uint64 `json:"id"`
}

func (c *PublishCheckpoints) apply(tx *txn) error {
	for _, item := range c.Items {
		if err := tx.publish(item); err != nil {
			tx.result.Refused = append(tx.result.Refused, Refusal{UID: item.UID, ID: item.ID, Err: err})
		}
	}
	return nil
}

func (tx *txn) publish(c Publication) error {
	p, what, err := tx.need("publish checkpoint of pipeline", c.UID)
	if err != nil {
		return err
	}
	if c.ID > p.Job.Newest {
		return refuse(ErrConflict, "%s: checkpoint %d is not committed; the last committed checkpoint is %d", what, c.ID, p.Job.Newest)
	}
	if c.ID <= p.Job.Publish {
		return nil
	}
	if p.Job.Last == nil || p.Job.Last.ID != c.ID {
		return refuse(ErrStale, "%s: checkpoint %d was abandoned", what, c.ID)
	}
	next := p.clone()
	next.Job.Publish, next.Job.Doubt = c.ID, ""
	return tx.putState(next)
}

// startFrom makes the choice of a starting point take effect on a job that does not run.
func (p *Pipeline) startFrom(tx *txn, what string, from StartFrom) error {
	chosen := 0
	for _, set := range []bool{from.Checkpoint != 0, from.Savepoint != "", from.Empty} {
		if set {
			chosen++
		}
	}
	if p := from.Positions; p != PositionsKeep && (from.Savepoint == "" || p != PositionsStart && p != PositionsEnd) {
		return refuse(ErrInvalid, "%s: invalid value %q for the positions option; this option requires a savepoint and must be %s or %s", what, p, PositionsStart, PositionsEnd)
	}
	if chosen == 0 {
		return nil
	}
	job := &p.Job
	if chosen > 1 {
		return refuse(ErrInvalid, "%s: specify only one starting point: a checkpoint, a savepoint or empty state", what)
	}
	if job.State.Active() || job.State == JobDormant {
		return refuse(ErrConflict, "%s: cannot change the restore point while the job is %s; stop the job first", what, p.Shown())
	}
	if job.Last != nil && from.Checkpoint == job.Last.ID {
		job.useCopy()
		return nil
	}
	if job.Last != nil && p.Current.Delivery == ExactlyOnce && !from.AllowDuplicates {
		return refuse(ErrConflict, "%s from a point before checkpoint %d: the pipeline's exactly-once sinks would write duplicates; use --allow-duplicates to proceed anyway", what, job.Last.ID)
	}
	job.LossAccepted = false
	p.divergeIf(tx, job.Newest > 0)
	at := slices.IndexFunc(job.Retained, func(c Checkpoint) bool { return c.ID == from.Checkpoint })
	switch {
	case from.Checkpoint != 0 && at < 0:
		return refuse(ErrNotFound, "%s: checkpoint %d is not retained; run weir checkpoint list to see the retained checkpoints", what, from.Checkpoint)
	case from.Checkpoint != 0:
		back := job.Retained[at]
		tx.result.Dropped = append(tx.result.Dropped, *job.Last)
		tx.result.Dropped = append(tx.result.Dropped, job.Retained[:at]...)
		job.Last, job.Base, job.Doubt = &back, nil, ""
		job.Retained = slices.Clone(job.Retained[at+1:])
		return nil
	case from.Savepoint != "":
		sp, ok := tx.Savepoint(from.Savepoint)
		if !ok || sp.Namespace != p.Namespace {
			return refuse(ErrNotFound, "%s: savepoint %s not found; run weir savepoint list to see the existing savepoints", what, from.Savepoint)
		}
		job.Base = &Base{Savepoint: sp.ID, UID: sp.UID, Checkpoint: sp.Checkpoint, Manifest: sp.Manifest, Positions: from.Positions}
		p.Restored = tx.Settings.recordsDivergences()
	default:
		job.Base = nil
	}
	tx.result.Dropped = append(tx.result.Dropped, job.kept()...)
	job.Last, job.Retained, job.Doubt = nil, nil, ""
	return nil
}

// acceptRepeats rejects the start of a pipeline with Repeats, unless it allows duplicates.
func (p *Pipeline) acceptRepeats(what string, desired Desired, from StartFrom) error {
	if p.Repeats = p.Repeats && !from.AllowDuplicates; p.Repeats && desired == DesiredRunning {
		return refuse(ErrConflict, "%s: the pipeline kept running after the backup from which it was restored, so its sinks would receive duplicates of the later "+
			"output; remove that output or accept the duplicates, and run weir pipeline resume %s --allow-duplicates", what, p.Name)
	}
	return nil
}

// divergeIf counts a divergence.
func (p *Pipeline) divergeIf(tx *txn, diverges bool) {
	if diverges && tx.Settings.recordsDivergences() {
		p.Divergences++
	}
}

// decide keeps what the user decided about output in doubt for the next start,
// until that output counts as visible.
func (p *Pipeline) decide(what string, d Doubt, from StartFrom) error {
	job := &p.Job
	switch {
	case d == "":
		return nil
	case d != AssumePublished && d != PublishAgain:
		return refuse(ErrInvalid, "%s: %q is neither %s nor %s", what, d, AssumePublished, PublishAgain)
	case from != (StartFrom{}):
		return refuse(ErrInvalid, "%s: in-doubt output can be resolved only when resuming from the last checkpoint", what)
	case job.State.Active():
		return refuse(ErrConflict, "%s: the job is %s and is still publishing its output; in-doubt output can be resolved only while the job is not running", what, job.State)
	case !job.Unpublished():
		return refuse(ErrConflict, "%s: there is no in-doubt output to resolve", what)
	}
	job.Doubt = d
	return nil
}

// acceptLoss lets the next start continue although destinations lack output that was published to them.
func (p *Pipeline) acceptLoss(what string) error {
	job := &p.Job
	if job.State.Active() || job.Last == nil {
		return refuse(ErrConflict, "%s: lost output can be accepted only for a job that has a checkpoint and is not running", what)
	}
	job.LossAccepted = true
	return nil
}
