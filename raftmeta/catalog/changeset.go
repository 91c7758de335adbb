package catalog

import (
	"iter"
	"slices"
)

// Limits of change sets.
const (
	// MaxActiveChangeSets limits the change sets of a namespace that have not ended.
	MaxActiveChangeSets = 32
	// RetainedChangeSets is the number of ended change sets that are kept per project, and maxRetainedChangeSets per namespace.
	RetainedChangeSets    = 20
	maxRetainedChangeSets = 1000
	// MaxChangeSetErrorBytes is the maximum length of ChangeSet.Error.
	MaxChangeSetErrorBytes = 2 << 10
)

// ChangeSetState is the phase of a change set.
type ChangeSetState string

// A change set goes from building through switched to applied. It can fail or be canceled only while it is building.
const (
	ChangeSetBuilding ChangeSetState = "building"
	ChangeSetSwitched ChangeSetState = "switched"
	ChangeSetApplied  ChangeSetState = "applied"
	ChangeSetFailed   ChangeSetState = "failed"
	ChangeSetCanceled ChangeSetState = "canceled"
)

// ChangeSet is a change to several objects of a namespace that takes effect in one command.
//
// Invariants:
//   - While it is building, its only visible effect is that replaced pipelines pause for the cutover. Its members, the
//     pipelines with its ID in their Succession, are hidden.
//   - The entry contains everything that the switch requires, so any leader can continue it.
//   - An ended entry contains no names or definitions, so the history stays small.
type ChangeSet struct {
	Namespace string         `json:"namespace"`
	ID        uint64         `json:"id"`                // it increases within the namespace
	Project   string         `json:"project,omitempty"` // empty for SQL statements
	State     ChangeSetState `json:"state"`
	Contents  Digest         `json:"contents"` // the object that contains its files and its plan
	By        string         `json:"by,omitempty"`
	Created   int64          `json:"created"`
	Since     int64          `json:"since"` // when it entered its state
	Error     string         `json:"error,omitempty"`

	// Members is the number of pipelines that it builds.
	Members int `json:"members,omitempty"`
	// Changes are the objects that it changes, and Reads the others that their new definitions use.
	Changes []Object `json:"changes,omitempty"`
	Reads   []Object `json:"reads,omitempty"`
	// Switch is cleared when it has taken effect.
	Switch Switch `json:"switch,omitzero"`
	// Topics are changed after the switch, because streams cannot be part of a Raft command.
	Topics []TopicChange `json:"topics,omitempty"`
}

// Switch contains the changes of a change set that require no backfill.
type Switch struct {
	Retirements []Retirement    `json:"retirements,omitempty"`
	Tables      []TableChange   `json:"tables,omitempty"`
	Pipelines   []ApplyPipeline `json:"pipelines,omitempty"`
	Claims      []Object        `json:"claims,omitempty"` // for the project
	// Pins names the pipelines whose current revision must not be rolled back automatically, because other objects rely on it.
	Pins []string `json:"pins,omitempty"`
}

// Retirement hides and stops a pipeline, which the leader then deletes.
type Retirement struct {
	UID     string   `json:"uid"`
	Inserts []string `json:"inserts,omitempty"` // as in DeletePipeline
	// KeepsRows sets Pipeline.KeepsRows.
	KeepsRows bool `json:"keeps_rows,omitempty"`
}

// TopicChange deletes a topic or sets its retention.
type TopicChange struct {
	Name        string    `json:"name"`
	Incarnation uint64    `json:"incarnation"`
	Delete      bool      `json:"delete,omitempty"`
	Retention   Retention `json:"retention,omitzero"`
}

// Active reports whether the change set has not ended.
func (c *ChangeSet) Active() bool {
	return c.State == ChangeSetBuilding || c.State == ChangeSetSwitched
}

func (c *ChangeSet) key() string { return revisionKey(c.Namespace, c.ID) }

// ChangeSet returns a retained change set.
func (s *State) ChangeSet(namespace string, id uint64) (*ChangeSet, bool) {
	return s.changeSets.get(revisionKey(namespace, id))
}

// ChangeSets yields the retained change sets of a namespace, oldest first. An empty namespace selects all.
func (s *State) ChangeSets(namespace string) iter.Seq[*ChangeSet] {
	return values(s.changeSets, prefix(namespace))
}

// ActiveChangeSets is like ChangeSets, but omits the change sets that have ended.
func (s *State) ActiveChangeSets(namespace string) iter.Seq[*ChangeSet] {
	return values(s.activeChangeSets, prefix(namespace))
}

// Members returns the pipelines that are being built for a change set.
func (s *State) Members(namespace string, changeSet uint64) (members []*Pipeline) {
	for p := range s.HiddenPipelines() {
		if p.Namespace == namespace && p.Succeeds != nil && p.Succeeds.ChangeSet == changeSet {
			members = append(members, p)
		}
	}
	return members
}

// Conflict returns an active change set that prevents a change, and the object that both concern. It returns nil if there is none.
func (s *State) Conflict(namespace string, changes, reads []Object) (*ChangeSet, Object) {
	for c := range s.ActiveChangeSets(namespace) {
		for _, o := range slices.Concat(changes, reads) {
			if slices.Contains(c.Changes, o) || slices.Contains(c.Reads, o) && slices.Contains(changes, o) {
				return c, o
			}
		}
	}
	return nil, ""
}

func (s *State) indexChangeSet(c *ChangeSet) {
	if c.Active() {
		s.activeChangeSets = s.activeChangeSets.with(c.key(), c)
	} else {
		s.activeChangeSets = s.activeChangeSets.without(c.key())
	}
}

// putChangeSet stores an entry, and removes the oldest ended ones above the limits.
func (tx *txn) putChangeSet(c *ChangeSet) {
	tx.changeSets = tx.changeSets.with(c.key(), c)
	tx.indexChangeSet(c)
	tx.changed(KindChangeSet, c.Namespace)
	ended, ofProject := 0, map[string]int{}
	for _, old := range slices.Backward(slices.Collect(tx.ChangeSets(c.Namespace))) {
		if old.Active() {
			continue
		}
		ended++
		if ofProject[old.Project]++; ended > maxRetainedChangeSets || ofProject[old.Project] > RetainedChangeSets {
			tx.changeSets = tx.changeSets.without(old.key())
		}
	}
}
