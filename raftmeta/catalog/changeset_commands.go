package catalog

import (
	"errors"
	"slices"
)

// BeginChangeSet starts a change set, and creates its members. Without members, it switches immediately. Result.Number is its ID,
// or 0 for statements that switch immediately, which leave no entry.
type BeginChangeSet struct {
	At        int64           `json:"at"`
	ChangeSet ChangeSet       `json:"change_set"` // the catalog sets its ID, state and times
	Members   []ApplyPipeline `json:"members,omitempty"`
}

func (c *BeginChangeSet) apply(tx *txn) error {
	const what = "begin the change set"
	set := c.ChangeSet
	if err := tx.requireNamespace(what, set.Namespace); err != nil {
		return err
	}
	if len(set.By) > MaxByBytes {
		return refuse(ErrInvalid, "%s: the author's name is %d bytes long, but the limit is %d", what, len(set.By), MaxByBytes)
	}
	if other, object := tx.Conflict(set.Namespace, set.Changes, set.Reads); other != nil {
		return refuse(ErrStale, "%s: change set %d also uses %s", what, other.ID, object)
	}
	if set.Project == "" && len(c.Members) == 0 {
		err := tx.switchTo(&set, c.At)
		tx.result.Number = 0
		return err
	}
	if len(slices.Collect(tx.ActiveChangeSets(set.Namespace))) >= MaxActiveChangeSets {
		return refuse(ErrLimit, "%s: namespace %s has reached the limit of %d change sets in progress", what, set.Namespace, MaxActiveChangeSets)
	}
	set.ID, set.State, set.Created, set.Since, set.Members = 1, ChangeSetBuilding, c.At, c.At, len(c.Members)
	for last := range tx.ChangeSets(set.Namespace) {
		set.ID = last.ID + 1
	}
	for _, member := range c.Members {
		if member.Succeeds == nil || member.Succeeds.Graph.IsZero() {
			return refuse(ErrInvalid, "%s: pipeline %s has no staging graph", what, member.Name)
		}
		succession := *member.Succeeds
		succession.ChangeSet = set.ID
		member.At, member.Namespace, member.Succeeds = c.At, set.Namespace, &succession
		if err := member.apply(tx); err != nil {
			return err
		}
	}
	if len(c.Members) == 0 {
		if err := tx.switchTo(&set, c.At); err != nil {
			return err
		}
	}
	tx.putChangeSet(&set)
	tx.result.Number = set.ID
	return nil
}

// SwitchChangeSet makes all members of a change set take over, and applies its other changes.
type SwitchChangeSet struct {
	At        int64      `json:"at"`
	Namespace string     `json:"namespace"`
	ID        uint64     `json:"id"`
	TakeOvers []TakeOver `json:"takeovers,omitempty"`
}

func (c *SwitchChangeSet) apply(tx *txn) error {
	set, err := tx.changeSetIn(ChangeSetBuilding, "switch", c.Namespace, c.ID)
	if err != nil {
		return err
	}
	for _, t := range c.TakeOvers {
		t.At = c.At
		if err := t.apply(tx); err != nil {
			return err
		}
	}
	if len(c.TakeOvers) != set.Members || len(tx.Members(c.Namespace, c.ID)) > 0 {
		return refuse(ErrInvalid, "switch change set %d: not all of its %d pipelines take over", c.ID, set.Members)
	}
	if err := tx.switchTo(set, c.At); err != nil {
		return err
	}
	tx.putChangeSet(set)
	return nil
}

// changeSetIn returns a copy of a change set that is in a state.
func (tx *txn) changeSetIn(state ChangeSetState, verb, namespace string, id uint64) (*ChangeSet, error) {
	set, ok := tx.ChangeSet(namespace, id)
	switch {
	case !ok:
		return nil, refuse(ErrNotFound, "cannot %s change set %d: it does not exist in namespace %s", verb, id, namespace)
	case set.State != state:
		return nil, refuse(ErrConflict, "cannot %s change set %d: its state is %s", verb, id, set.State)
	}
	return new(*set), nil
}

// switchTo applies the switch of a change set, and updates set.
func (tx *txn) switchTo(set *ChangeSet, at int64) error {
	for _, r := range set.Switch.Retirements {
		if err := tx.retire(r); err != nil {
			return err
		}
	}
	if err := (&DefineTables{At: at, Namespace: set.Namespace, Tables: set.Switch.Tables}).apply(tx); errors.Is(err, ErrStale) {
		return refuse(ErrConflict, "one of the tables and views was changed concurrently") // a retry would fail too
	} else if err != nil {
		return err
	}
	for _, c := range set.Switch.Pipelines {
		c.At, c.Namespace = at, set.Namespace
		switch old, exists := tx.PipelineNamed(c.Namespace, c.Name); {
		case exists && c.Expect == 0:
			return refuse(ErrExists, "create pipeline %s: it was created concurrently", c.Name)
		case exists && c.Expect != old.Current.Number && old.Current.Covers(c.Expect): // it was only autoscaled
			c.Expect, c.Alike = old.Current.Number, false
		}
		if err := c.apply(tx); err != nil {
			return err
		}
	}
	for _, name := range set.Switch.Pins {
		if p, ok := tx.PipelineNamed(set.Namespace, name); ok && p.OnTrial() && p.Current.Canary == 0 {
			next := p.clone()
			next.Current.Before = 0
			if err := tx.putState(next); err != nil {
				return err
			}
		}
	}
	if err := tx.claim(set.Namespace, set.Project, set.Switch.Claims); err != nil {
		return err
	}
	set.State, set.Since, set.Switch, set.Reads = ChangeSetSwitched, at, Switch{}, nil
	return nil
}

// RetirePipeline returns the state after a retirement, for planning. Only a change set can retire a pipeline.
func (s *State) RetirePipeline(r Retirement) (*State, error) {
	tx := &txn{State: new(*s)}
	return tx.State, tx.retire(r)
}

func (tx *txn) retire(r Retirement) error {
	p, what, err := tx.need("drop pipeline", r.UID)
	if err != nil {
		return err
	}
	if _, rebuilding := tx.Successor(p); rebuilding || p.Hidden() {
		return refuse(ErrConflict, "%s: a backfill is replacing it", what)
	}
	tx.rememberInserts(p.Namespace, r.Inserts)
	p = p.clone()
	p.KeepsRows = r.KeepsRows
	return tx.discard(what, p)
}

// discard leaves a pipeline to the leader, which deletes it when it has stopped.
func (tx *txn) discard(what string, p *Pipeline) error {
	next := p.clone()
	next.Succeeds, next.Succeeded, next.Dropped, next.Desired = nil, true, true, DesiredStopped
	return tx.putPipeline(what, next)
}

// EndChangeSet records the end of a change set. If it was building, its members are discarded, and the pipelines that have paused
// for them resume.
type EndChangeSet struct {
	At        int64          `json:"at"`
	Namespace string         `json:"namespace"`
	ID        uint64         `json:"id"`
	State     ChangeSetState `json:"state"`
	Error     string         `json:"error,omitempty"`
}

func (c *EndChangeSet) apply(tx *txn) error {
	from, verb := ChangeSetBuilding, "cancel"
	switch {
	case len(c.Error) > MaxChangeSetErrorBytes:
		return refuse(ErrInvalid, "end change set %d: the error is %d bytes long, but the limit is %d", c.ID, len(c.Error), MaxChangeSetErrorBytes)
	case c.State == ChangeSetApplied:
		from, verb = ChangeSetSwitched, "complete"
	case c.State != ChangeSetFailed && c.State != ChangeSetCanceled:
		return refuse(ErrInvalid, "end change set %d: invalid state %q", c.ID, c.State)
	}
	set, err := tx.changeSetIn(from, verb, c.Namespace, c.ID)
	if err != nil {
		return err
	}
	for _, p := range tx.Members(c.Namespace, c.ID) {
		what := "discard pipeline " + p.Name
		if err := tx.goOn(what, p); err != nil {
			return err
		}
		if err := tx.discard(what, p); err != nil {
			return err
		}
	}
	set.State, set.Since, set.Error = c.State, c.At, c.Error
	set.Changes, set.Reads, set.Switch, set.Topics = nil, nil, Switch{}, nil
	tx.putChangeSet(set)
	return nil
}
