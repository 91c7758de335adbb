package catalog

import (
	"slices"

	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// Limits of a pipeline's resync requests.
const (
	MaxResyncRequests   = 32
	MaxResyncTableBytes = 512
)

// ResyncTarget selects captured tables. An empty field selects all sources, or all tables of a source.
type ResyncTarget struct {
	Source string `json:"source,omitempty"` // an operator ID
	Table  string `json:"table,omitempty"`
}

// Covers reports whether t selects every table that other selects.
func (t ResyncTarget) Covers(other ResyncTarget) bool {
	return (t.Source == "" || t.Source == other.Source) && (t.Table == "" || t.Table == other.Table)
}

// ResyncRequest is a stored request. Its ID is derived from the time, so that it also exceeds the IDs in a savepoint of
// another pipeline.
type ResyncRequest struct {
	Target ResyncTarget `json:"target"`
	ID     int64        `json:"id"`
}

// Resyncs contains the requests that sources receive whenever they open. They are stored in the catalog, and not sent to
// tasks, because a request must survive a crash and reach a source that fails as soon as it opens.
type Resyncs struct {
	Requests []ResyncRequest `json:"requests"` // oldest first
	// Attempt is the last attempt that may have started without the newest request.
	Attempt uint64 `json:"attempt"`
	// Repair is the value of Pipeline.Divergences at which the leader repairs the sinks, or 0.
	Repair uint64 `json:"repair,omitempty"`
}

// AwaitsResync reports whether the job must restart to receive a resync request.
func (p *Pipeline) AwaitsResync() bool {
	return len(p.Resyncs.Requests) > 0 && len(p.Job.Regions) > 0 && slices.Min(p.Job.Regions) <= p.Resyncs.Attempt
}

// HasLostOutput reports whether the job has failed because a destination has lost published output.
func (j *Job) HasLostOutput() bool {
	return j.State == JobFailed && j.Error != nil && j.Error.Class == ErrorOutputLost
}

// RequestResync stores a request for each target, and starts the job if it does not run. Result.Number is their ID.
type RequestResync struct {
	At  int64  `json:"at"`
	UID string `json:"uid"`
	// Revision is the one in which the targets were resolved.
	Revision uint64         `json:"revision"`
	Targets  []ResyncTarget `json:"targets"`
	// Started lists the stored requests that are dropped, because a checkpoint has recorded them.
	Started []ResyncRequest `json:"started,omitempty"`
	// AcceptLoss continues a job that has lost output, and marks its sinks as diverged.
	AcceptLoss bool `json:"accept_loss,omitempty"`
	// Repair leaves their repair to the leader instead of the client.
	Repair bool `json:"repair,omitempty"`
}

func (c *RequestResync) apply(tx *txn) error {
	p, what, err := tx.need("resync pipeline", c.UID)
	if err != nil {
		return err
	}
	if err := c.check(tx, what, p); err != nil {
		return err
	}
	id := max(c.At, 1)
	for _, r := range p.Resyncs.Requests {
		id = max(id, r.ID+1)
	}
	requests := slices.Clone(p.Resyncs.Requests)
	for _, t := range c.Targets {
		requests = slices.DeleteFunc(requests, func(r ResyncRequest) bool { return t.Covers(r.Target) || slices.Contains(c.Started, r) })
		requests = append(requests, ResyncRequest{t, id})
	}
	if len(requests) > MaxResyncRequests {
		return refuse(ErrConflict, "%s: the limit of %d incomplete requests is reached; wait for them, or resync all tables", what, MaxResyncRequests)
	}
	next := p.clone()
	if c.AcceptLoss {
		if err := next.acceptLoss(what); err != nil {
			return err
		}
		if next.divergeIf(tx, true); c.Repair {
			next.Resyncs.Repair = next.Divergences
		}
	}
	next.Job.again(c.At)
	next.Resyncs, next.Desired, next.Job.RetryAt = Resyncs{requests, p.Job.Attempt, next.Resyncs.Repair}, DesiredRunning, 0
	tx.result.UID, tx.result.Number = p.UID, uint64(id)
	return tx.putWithin(what, next)
}

func (c *RequestResync) check(tx *txn, what string, p *Pipeline) error {
	_, backfilling := tx.Successor(p)
	switch {
	case backfilling || p.Hidden():
		return refuse(ErrInUse, "%s: a backfill is in progress; wait for it, or cancel it", what)
	case c.Revision != p.Current.Number, c.AcceptLoss && (!p.Job.HasLostOutput() || p.Desired != DesiredRunning):
		return refuse(ErrConflict, "%s: the pipeline was changed concurrently; retry", what)
	case len(c.Targets) == 0:
		return refuse(ErrInvalid, "%s: a target is required", what)
	}
	for _, t := range c.Targets {
		if len(t.Source) > jobgraph.MaxIDBytes || len(t.Table) > MaxResyncTableBytes {
			return refuse(ErrInvalid, "%s: a name exceeds the limit of %d bytes for a source or %d bytes for a table", what, jobgraph.MaxIDBytes, MaxResyncTableBytes)
		}
	}
	return nil
}
