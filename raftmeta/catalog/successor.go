package catalog

import (
	"cmp"
	"iter"
)

// Succession identifies the pipeline that a successor is being built to replace.
type Succession struct {
	// UID is empty for a new pipeline that a change set builds before its switch.
	UID string `json:"uid"`
	// Spec is the original pipeline's file when the backfill started. If that file changes, the original keeps its
	// name.
	Spec Digest `json:"spec"`
	// Graph and SleepMs take effect with the name, if other pipelines read the output. Until then, the successor runs a
	// staging graph, which writes to its own topics and reads no further than the original.
	Graph   Digest `json:"graph,omitzero"    `
	SleepMs int64  `json:"sleep_ms,omitempty"`
	// Halted is when the original was paused for the cutover, or 0 if it need not pause.
	Halted int64 `json:"halted,omitempty"`
	// ChangeSet is the ID of the change set with whose switch it takes over, or 0.
	ChangeSet uint64 `json:"change_set,omitempty" format:"48"`
}

// Hidden reports whether a pipeline is a successor that is still being built, or has been replaced by one.
func (p *Pipeline) Hidden() bool { return p.Succeeds != nil || p.Succeeded }

// ShouldRun reports whether the scheduler has to run the job.
func (p *Pipeline) ShouldRun() bool { return p.Desired == DesiredRunning && !p.Succeeded }

// hide updates the index of hidden pipelines, so that finding them requires no full scan.
func (s *State) hide(p *Pipeline) {
	switch {
	case p.Succeeds != nil:
		s.beside = s.beside.with(p.UID, p.Succeeds.UID)
	case p.Succeeded:
		s.beside = s.beside.with(p.UID, "")
	default:
		s.beside = s.beside.without(p.UID)
	}
}

// HiddenPipelines yields the hidden pipelines of all namespaces.
func (s *State) HiddenPipelines() iter.Seq[*Pipeline] {
	return func(yield func(*Pipeline) bool) {
		for uid := range s.beside.from("") {
			if p, ok := s.pipelines.get(uid); ok && !yield(p) {
				return
			}
		}
	}
}

// Successor returns the pipeline that is being built to replace the given one.
func (s *State) Successor(p *Pipeline) (*Pipeline, bool) {
	for uid, of := range s.beside.from("") {
		if of == p.UID {
			return s.pipelines.get(uid)
		}
	}
	return nil, false
}

// succeeds rejects a successor for a pipeline that does not exist or already has one.
func (tx *txn) succeeds(what, namespace string, s *Succession) error {
	if s.UID == "" && s.ChangeSet != 0 {
		return nil
	}
	old, ok := tx.Pipeline(s.UID)
	if !ok || old.Namespace != namespace || old.Hidden() {
		return refuse(ErrNotFound, "%s: the pipeline to replace does not exist", what)
	}
	if old.Current.Spec != s.Spec {
		return refuse(ErrConflict, "%s: pipeline %s was changed concurrently; review the diff again", what, old.Name)
	}
	if other, ok := tx.Successor(old); ok {
		return refuse(ErrExists, "%s: pipeline %s is already running a backfill to replace pipeline %s", what, other.Name, old.Name)
	}
	return nil
}

// TakeOver atomically swaps the names of a successor and its predecessor, whose job then stops.
type TakeOver struct {
	At  int64  `json:"at"`
	UID string `json:"uid"` // of the successor
	// Checkpoint is the successor's checkpoint, and Behind is the original's, or 0 if it has none. The two were
	// compared, and the original has not advanced since.
	Checkpoint uint64 `json:"checkpoint"`
	Behind     uint64 `json:"behind,omitempty"`
	// Topics start with the successor's output after the cutover. Both pipelines are paused.
	Topics []Renewal `json:"topics,omitempty"`
}

// Renewal replaces a topic's contents with those of a rebuilt topic.
type Renewal struct {
	Topic string `json:"topic"` // in the successor's namespace
	From  string `json:"from"`  // the topic that holds the first records
	After uint64 `json:"after"` // the topic's own records continue after this sequence
}

func (c *TakeOver) apply(tx *txn) error {
	p, what, err := tx.need("switch over to pipeline", c.UID)
	if err != nil {
		return err
	}
	if p.Succeeds == nil {
		return refuse(ErrConflict, "%s: the pipeline is not a replacement for another pipeline", what)
	}
	if p.Succeeds.UID == "" {
		return tx.reveal(what, p, c.At)
	}
	old, ok := tx.Pipeline(p.Succeeds.UID)
	switch {
	case !ok:
		return refuse(ErrNotFound, "%s: the pipeline that was to be replaced has been deleted", what)
	case old.Current.Spec != p.Succeeds.Spec:
		return refuse(ErrConflict, "%s: pipeline %s was changed concurrently", what, old.Name)
	case p.Job.Last == nil || p.Job.Last.ID < c.Checkpoint || old.lastID() != c.Behind:
		return refuse(ErrStale, "%s: one of the two pipelines has advanced to another checkpoint; retry", what)
	}
	built := p.Succeeds
	if !built.Graph.IsZero() && (p.Job.State.Active() || old.Job.State.Active() || p.Job.Unpublished() || old.Job.Unpublished()) {
		return refuse(ErrStale, "%s: one of the two pipelines is still running", what)
	}
	if built.Graph.IsZero() && len(c.Topics) > 0 {
		return refuse(ErrInvalid, "%s: topics were specified, but the backfill does not write to any topics", what)
	}
	next, gone := p.clone(), old.clone()
	next.Name, gone.Name = old.Name, p.Name
	next.Succeeds, gone.Succeeded = nil, true
	// Its tasks restart under the new name, and the revision numbers of that name keep increasing.
	next.Current.Number, next.Current.Applied = max(p.Current.Number, old.Current.Number)+1, c.At
	next.Current.Alike, next.Current.Before = 0, 0
	gone.Desired = DesiredStopped
	if tx.Settings.recordsOrigins() {
		next.Origin = cmp.Or(old.Origin, old.UID)
	}
	if !built.Graph.IsZero() {
		next.Current.Graph, next.Current.SleepMs, next.Desired = built.Graph, built.SleepMs, DesiredRunning
		if tx.Settings.restartsAtCutover() {
			next.Job.again(c.At) // a job with bounded input has yet to write to its sinks
		}
	}
	for _, r := range c.Topics {
		if err := tx.begin(what, p.Namespace, r); err != nil {
			return err
		}
	}
	tx.succeedTo(next, gone)
	for _, one := range []*Pipeline{next, gone} {
		if err := tx.putPipeline(what, one); err != nil {
			return err
		}
	}
	tx.result.UID, tx.result.Number = next.UID, next.Current.Number
	return nil
}

// reveal gives a successor without a predecessor its final graph.
func (tx *txn) reveal(what string, p *Pipeline, at int64) error {
	next := p.clone()
	next.Succeeds, next.Desired = nil, DesiredRunning
	next.Current.Number, next.Current.Applied = p.Current.Number+1, at
	next.Current.Graph, next.Current.SleepMs = p.Succeeds.Graph, p.Succeeds.SleepMs
	next.Job.again(at)
	tx.succeedTo(next, next)
	return tx.putPipeline(what, next)
}

// begin sets the rebuilt beginning of a topic.
func (tx *txn) begin(what, namespace string, r Renewal) error {
	t, ok := tx.Topic(namespace, r.Topic)
	from, there := tx.Topic(namespace, r.From)
	switch {
	case !ok || !there:
		return refuse(ErrNotFound, "%s: topic %s or %s no longer exists", what, r.Topic, r.From)
	case t.Partitions != from.Partitions:
		return refuse(ErrConflict, "%s: topics %s and %s have different partition counts (%d and %d)", what, r.Topic, r.From, t.Partitions, from.Partitions)
	}
	next := *t
	next.Begins, next.Changed = &Beginning{Topic: from.Name, Stream: from.Stream, Incarnation: from.Incarnation, After: r.After}, tx.Revision
	tx.topics = tx.topics.with(Key(namespace, r.Topic), &next)
	tx.changed(KindTopic, Key(namespace, r.Topic))
	return nil
}

// Halt pauses a successor's predecessor so that both reach the same positions, or resumes it if they do not.
type Halt struct {
	At   int64  `json:"at"`
	UID  string `json:"uid"` // of the successor
	GoOn bool   `json:"go_on,omitempty"`
}

func (c *Halt) apply(tx *txn) error {
	p, what, err := tx.need("pause the predecessor of pipeline", c.UID)
	if err != nil {
		return err
	}
	if p.Succeeds == nil || p.Succeeds.Graph.IsZero() {
		return refuse(ErrConflict, "%s: the pipeline has no backfill in progress that requires the original pipeline to be paused", what)
	}
	old, ok := tx.Pipeline(p.Succeeds.UID)
	if !ok {
		return refuse(ErrNotFound, "%s: the pipeline that was to be replaced has been deleted", what)
	}
	tx.result.UID = p.UID
	if c.GoOn {
		return tx.goOn(what, p)
	}
	if old.Desired == DesiredStopped {
		return nil // a user may have stopped it, and that must outlast the cutover
	}
	next, other, s := p.clone(), old.clone(), *p.Succeeds
	s.Halted, next.Succeeds, other.Desired = c.At, &s, DesiredStopped
	if err := tx.putPipeline(what, next); err != nil {
		return err
	}
	return tx.putPipeline(what, other)
}

// goOn resumes the pipeline that was paused for a successor.
func (tx *txn) goOn(what string, p *Pipeline) error {
	if p.Succeeds == nil || p.Succeeds.Halted == 0 {
		return nil
	}
	next, s := p.clone(), *p.Succeeds
	s.Halted, next.Succeeds = 0, &s
	if err := tx.putPipeline(what, next); err != nil {
		return err
	}
	old, ok := tx.Pipeline(s.UID)
	if !ok {
		return nil
	}
	other := old.clone()
	other.Desired = DesiredRunning
	return tx.putPipeline(what, other)
}

func (p *Pipeline) lastID() uint64 {
	if p.Job.Last == nil {
		return 0
	}
	return p.Job.Last.ID
}
