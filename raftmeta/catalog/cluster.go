package catalog

import "fmt"

// Limits of names and texts.
const (
	MaxNameBytes    = 63
	MaxAddressBytes = 255
	MaxVersionBytes = 64
	MaxSlots        = 4096 // of one worker
)

// Settings hold for the whole cluster.
type Settings struct {
	ClusterID string `json:"cluster_id,omitempty"`
	// ExchangeKey is what workers show to each other.
	ExchangeKey string `json:"exchange_key,omitempty"`
	Created     int64  `json:"created,omitempty"` // microseconds since the epoch, as every time here
	// Level is the catalog's format; see Format.
	Level int `json:"level,omitempty"`
	// CreatedLevel is the format in which the cluster was created, or 0 if that format did not record it.
	CreatedLevel int `json:"created_level,omitempty"`
	// StoreTokens are the tokens of this catalog's latest claims on the object store, oldest first; see ClaimStore.
	StoreTokens []string `json:"store_tokens,omitempty"`
}

// Namespace separates tenants.
type Namespace struct {
	Name    string `json:"name"`
	Created int64  `json:"created,omitempty"`
	Limits  Limits `json:"limits,omitzero"`
	// DroppedInserts are the latest values of DeletePipeline.Inserts, oldest first.
	DroppedInserts []string `json:"dropped_inserts,omitempty" format:"48"`
}

// MaxDroppedInserts limits Namespace.DroppedInserts.
const MaxDroppedInserts = 1000

// Worker is one registration of a data-plane process. A process that registers
// again, even under its old id, gets a new epoch; what was assigned to the old one is lost.
type Worker struct {
	Epoch      uint64 `json:"epoch"`
	ID         string `json:"id"`
	Address    string `json:"address"`
	Node       string `json:"node,omitempty"` // the machine, for locality
	Slots      int    `json:"slots"`
	Version    string `json:"version"`
	Draining   bool   `json:"draining,omitempty"`
	Registered int64  `json:"registered"`
	Changed    uint64 `json:"changed"`
}

// Node is a Raft member.
type Node struct {
	ID          string `json:"id"`
	RaftAddress string `json:"raft_address"`
	HTTPAddress string `json:"http_address,omitempty"`
	Version     string `json:"version"`
	Joined      int64  `json:"joined"`
	Changed     uint64 `json:"changed"`
}

// InitCluster gives the cluster its id and its workers' key, each once.
type InitCluster struct {
	At          int64  `json:"at"`
	ClusterID   string `json:"cluster_id"`
	ExchangeKey string `json:"exchange_key,omitempty"`
}

func (c *InitCluster) apply(tx *txn) error {
	if err := checkName("cluster", c.ClusterID); err != nil {
		return err
	}
	if len(c.ExchangeKey) > MaxAddressBytes {
		return refuse(ErrInvalid, "cannot initialize cluster %s: the exchange key is %d bytes long, but the limit is %d", c.ClusterID, len(c.ExchangeKey), MaxAddressBytes)
	}
	if tx.Settings.ClusterID == c.ClusterID {
		if tx.Settings.ExchangeKey != "" || c.ExchangeKey == "" {
			return nil
		}
		tx.Settings.ExchangeKey = c.ExchangeKey // made by a version that had none
		tx.changed(KindSettings, c.ClusterID)
		return nil
	}
	if tx.Settings.ClusterID != "" {
		return refuse(ErrExists, "cannot initialize cluster %s: the data directory belongs to cluster %s; use a different --data-dir", c.ClusterID, tx.Settings.ClusterID)
	}
	tx.Settings.ClusterID, tx.Settings.ExchangeKey, tx.Settings.Created = c.ClusterID, c.ExchangeKey, c.At
	if tx.Settings.recordsOwnership() {
		tx.Settings.CreatedLevel = tx.Settings.Level
	}
	tx.changed(KindSettings, c.ClusterID)
	return nil
}

// CreateNamespace makes a namespace.
type CreateNamespace struct {
	At   int64  `json:"at"`
	Name string `json:"name"`
}

func (c *CreateNamespace) apply(tx *txn) error {
	if err := checkName("namespace", c.Name); err != nil {
		return err
	}
	if _, ok := tx.namespaces.get(c.Name); ok {
		return refuse(ErrExists, "cannot create namespace %s: the name is taken", c.Name)
	}
	tx.namespaces = tx.namespaces.with(c.Name, &Namespace{Name: c.Name, Created: c.At})
	tx.changed(KindNamespace, c.Name)
	return nil
}

// DeleteNamespace removes an empty namespace.
type DeleteNamespace struct {
	At   int64  `json:"at"`
	Name string `json:"name"`
}

func (c *DeleteNamespace) apply(tx *txn) error {
	if c.Name == DefaultNamespace {
		return refuse(ErrInvalid, "cannot delete namespace %s: it is the default namespace", c.Name)
	}
	if _, ok := tx.namespaces.get(c.Name); !ok {
		return refuse(ErrNotFound, "cannot delete namespace %s: no such namespace", c.Name)
	}
	for p := range tx.Pipelines(c.Name) {
		return refuse(ErrInUse, "cannot delete namespace %s: it contains pipeline %s; delete the pipeline first", c.Name, p.Name)
	}
	for t := range tx.Topics(c.Name) {
		return refuse(ErrInUse, "cannot delete namespace %s: it contains topic %s; delete the topic first", c.Name, t.Name)
	}
	for m := range tx.Modules(c.Name) {
		return refuse(ErrInUse, "cannot delete namespace %s: it contains module %s; delete the module first", c.Name, m.Name)
	}
	for p := range tx.Savepoints() {
		if p.Namespace == c.Name {
			return refuse(ErrInUse, "cannot delete namespace %s: it contains savepoint %s; delete the savepoint first", c.Name, p.ID)
		}
	}
	for v := range tx.Secrets(c.Name) {
		return refuse(ErrInUse, "cannot delete namespace %s: it contains secret %s; delete the secret first", c.Name, v.Name)
	}
	for t := range tx.Tables(c.Name) {
		return refuse(ErrInUse, "cannot delete namespace %s: it contains table %s; drop the table first: weir sql -e 'DROP TABLE %s'", c.Name, t.Name, t.Name)
	}
	if id, ok := tx.tokenOf(c.Name, c.At); ok {
		return refuse(ErrInUse, "cannot delete namespace %s: token %s is scoped to this namespace; revoke the token first", c.Name, id)
	}
	for set := range tx.ChangeSets(c.Name) {
		tx.changeSets, tx.activeChangeSets = tx.changeSets.without(set.key()), tx.activeChangeSets.without(set.key())
	}
	tx.namespaces = tx.namespaces.without(c.Name)
	tx.deleted(KindNamespace, c.Name)
	return nil
}

// RegisterWorker registers a worker; Result.Number is its epoch, which every later message of the worker carries.
type RegisterWorker struct {
	At      int64  `json:"at"`
	ID      string `json:"id"`
	Address string `json:"address"`
	Node    string `json:"node,omitempty"`
	Slots   int    `json:"slots"`
	Version string `json:"version"`
	// Level is the newest catalog format that the process supports.
	Level int `json:"level,omitempty"`
}

func (c *RegisterWorker) apply(tx *txn) error {
	if err := checkName("worker", c.ID); err != nil {
		return err
	}
	if c.Level < tx.Settings.Level {
		return refuse(ErrOlder, "cannot register worker %s (version %s): the worker supports catalog format %d, but the catalog has format %d; upgrade the worker", c.ID, c.Version, c.Level, tx.Settings.Level)
	}
	if c.Slots < 1 || c.Slots > MaxSlots {
		return refuse(ErrInvalid, "cannot register worker %s: slot count %d is out of range (1 to %d)", c.ID, c.Slots, MaxSlots)
	}
	if err := checkLengths("register worker "+c.ID, c.Address, c.Node, c.Version); err != nil {
		return err
	}
	if old, ok := tx.WorkerNamed(c.ID); ok {
		tx.workers = tx.workers.without(epochKey(old.Epoch))
		tx.deleted(KindWorker, fmt.Sprint(old.Epoch))
	}
	tx.counters.Epoch++
	w := &Worker{
		Epoch: tx.counters.Epoch, ID: c.ID, Address: c.Address, Node: c.Node, Slots: c.Slots,
		Version: c.Version, Registered: c.At, Changed: tx.Revision,
	}
	tx.workers = tx.workers.with(epochKey(w.Epoch), w)
	tx.result.Number = w.Epoch
	tx.changed(KindWorker, fmt.Sprint(w.Epoch))
	return nil
}

// DrainWorker says that a worker takes no new tasks and gives its own up.
type DrainWorker struct {
	At    int64  `json:"at"`
	Epoch uint64 `json:"epoch"`
}

func (c *DrainWorker) apply(tx *txn) error {
	w, ok := tx.Worker(c.Epoch)
	if !ok {
		return refuse(ErrNotFound, "cannot drain the worker with epoch %d: the worker has left the cluster or registered again", c.Epoch)
	}
	if w.Draining {
		return nil
	}
	next := *w
	next.Draining, next.Changed = true, tx.Revision
	tx.workers = tx.workers.with(epochKey(c.Epoch), &next)
	tx.changed(KindWorker, fmt.Sprint(c.Epoch))
	return nil
}

// RemoveWorker ends a registration: the worker left, or was lost.
type RemoveWorker struct {
	At     int64  `json:"at"`
	Epoch  uint64 `json:"epoch"`
	Reason string `json:"reason,omitempty"`
	// Left: it ended in order, so that its jobs begin again without counting a restart.
	Left bool `json:"left,omitempty"`
}

func (c *RemoveWorker) apply(tx *txn) error {
	if _, ok := tx.Worker(c.Epoch); !ok {
		return refuse(ErrNotFound, "cannot remove the worker with epoch %d: the worker has left the cluster or registered again", c.Epoch)
	}
	tx.workers = tx.workers.without(epochKey(c.Epoch))
	tx.deleted(KindWorker, fmt.Sprint(c.Epoch))
	if !c.Left {
		return nil
	}
	for p := range tx.Pipelines("") {
		if !p.Job.State.HasTasks() || len(p.Job.Slots.Of(c.Epoch)) == 0 {
			continue
		}
		next := p.clone()
		next.Job.Left = true
		if err := tx.putState(next); err != nil {
			return err
		}
	}
	return nil
}

// PutNode records a Raft member's addresses and version.
type PutNode struct {
	At          int64  `json:"at"`
	ID          string `json:"id"`
	RaftAddress string `json:"raft_address"`
	HTTPAddress string `json:"http_address,omitempty"`
	Version     string `json:"version"`
}

func (c *PutNode) apply(tx *txn) error {
	if err := checkName("node", c.ID); err != nil {
		return err
	}
	if err := checkLengths("put node "+c.ID, c.RaftAddress, c.HTTPAddress, c.Version); err != nil {
		return err
	}
	n := &Node{ID: c.ID, RaftAddress: c.RaftAddress, HTTPAddress: c.HTTPAddress, Version: c.Version, Joined: c.At, Changed: tx.Revision}
	if old, ok := tx.nodes.get(c.ID); ok {
		n.Joined = old.Joined
		same := *n
		same.Changed = old.Changed
		if same == *old {
			return nil
		}
	}
	tx.nodes = tx.nodes.with(c.ID, n)
	tx.changed(KindNode, c.ID)
	return nil
}

// RemoveNode forgets a Raft member.
type RemoveNode struct {
	At int64  `json:"at"`
	ID string `json:"id"`
}

func (c *RemoveNode) apply(tx *txn) error {
	if _, ok := tx.nodes.get(c.ID); !ok {
		return refuse(ErrNotFound, "cannot remove node %s: no such node", c.ID)
	}
	tx.nodes = tx.nodes.without(c.ID)
	tx.deleted(KindNode, c.ID)
	return nil
}

// checkName holds names to what is a NATS subject token, a file name and a
// path segment at once: letters, digits, '_' and '-', beginning with no '-'.
func checkName(what, name string) error {
	if name == "" || len(name) > MaxNameBytes {
		return refuse(ErrInvalid, "%s name %q is %d bytes long; the length must be between 1 and %d", what, name[:min(len(name), MaxNameBytes)], len(name), MaxNameBytes)
	}
	for i := range len(name) {
		b := name[i]
		ok := b >= 'a' && b <= 'z' || b >= 'A' && b <= 'Z' || b >= '0' && b <= '9' || b == '_' || b == '-' && i > 0
		if !ok {
			return refuse(ErrInvalid, "invalid %s name %q: unexpected character %q at byte %d; use letters, digits, '_' and '-', and do not start with '-'", what, name, b, i)
		}
	}
	return nil
}

func checkLengths(what string, texts ...string) error {
	for _, t := range texts {
		if len(t) > MaxAddressBytes {
			return refuse(ErrInvalid, "%s: a string is %d bytes long, but the limit is %d", what, len(t), MaxAddressBytes)
		}
	}
	return nil
}

func (s *State) requireNamespace(what, namespace string) error {
	if _, ok := s.namespaces.get(namespace); !ok {
		return refuse(ErrNotFound, "%s: namespace %q does not exist; create it first: weir namespace create %s", what, namespace, namespace)
	}
	return nil
}
