package catalog

import (
	"encoding/json"
	"fmt"
	"slices"

	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// Limits of a pipeline's entry.
const (
	// MaxPipelineBytes bounds the stored entry: graphs, positions and history are blobs named by digest.
	MaxPipelineBytes = 2 << 10
	MaxModules       = 8
	MaxRegions       = 16
	MaxRetained      = 3 // checkpoints kept besides the last one
	MaxNonceBytes    = 16
)

// AllKeys is the measure of Revision.Canary.
const AllKeys = 10_000

// Desired is what a user wants of a pipeline.
type Desired string

// The desired states.
const (
	DesiredRunning Desired = "running"
	DesiredStopped Desired = "stopped"
)

// Delivery is the strongest promise among a revision's sinks.
type Delivery string

// The deliveries.
const (
	ExactlyOnce Delivery = "exactly_once"
	AtLeastOnce Delivery = "at_least_once"
)

// Pipeline is a named definition and the job that runs it. Like all entries, it is immutable once a State contains it.
// Commands modify a clone, which shares everything but Job.Regions with the original.
//
// Invariants:
//   - The UID is never reused. Object names and sink transactions contain it, so a new pipeline with the same name cannot
//     be confused with its predecessor.
//   - Every controller holds all entries in memory, so an entry is limited to MaxPipelineBytes, not counting Resyncs.
//     Anything large is a blob that a digest names.
//   - A commit or a failure is never rejected for its size. The limit is checked when the definition or the slots change,
//     against the size that the entry can reach later, so worstBytes must account for a new field that can grow.
type Pipeline struct {
	UID       string   `json:"uid"`
	Namespace string   `json:"ns"`
	Name      string   `json:"name"`
	Created   int64    `json:"created"`
	Changed   uint64   `json:"changed"` // the catalog's revision that touched it last
	Desired   Desired  `json:"desired"`
	Current   Revision `json:"rev"`
	Job       Job      `json:"job"`
	// Succeeds is whose name this one takes when it has come as far; nil: nobody's.
	Succeeds *Succession `json:"succeeds,omitempty"`
	// Succeeded: another has its name now, and it goes once it has stopped.
	Succeeded bool `json:"succeeded,omitempty"`
	// Dropped is set together with Succeeded if no pipeline has replaced it.
	Dropped bool `json:"dropped,omitempty" format:"48"`
	// KeepsRows is set if a dropped pipeline must not be deleted while its sinks have pending rows, because nobody has accepted their loss.
	KeepsRows bool `json:"keeps_rows,omitempty" format:"48"`
	// Origin is the UID of the first pipeline that backfills have replaced with this one. It is empty if there was no backfill.
	Origin string `json:"origin,omitempty" format:"48"`
	// Divergences counts the events after which the destinations of sinks may not match the state, such as a restore of
	// an earlier checkpoint. It is stored here, and not in checkpoints, so that such a restore cannot reset it.
	Divergences uint64 `json:"div,omitempty"`
	// Restored is set if the pipeline has ever started from a savepoint.
	Restored bool `json:"restored,omitempty"`
	// Repeats is set until the user accepts that the pipeline's next start appends rows that its sinks already contain.
	Repeats bool `json:"repeats,omitempty" format:"48"`
	// Resyncs has its own size limit, and does not count toward MaxPipelineBytes.
	Resyncs Resyncs `json:"resyncs,omitzero"`
}

// Revision is one version of a pipeline's definition.
type Revision struct {
	Number  uint64   `json:"n"`
	Graph   Digest   `json:"graph"`
	Spec    Digest   `json:"spec"` // the file as the user gave it
	Modules []Digest `json:"modules,omitempty"`
	// Widths is the highest parallelism per region, in the order of jobgraph.Regions:
	// region r has a task in slots 0 to Widths[r]-1.
	Widths []int `json:"widths"`
	// FileSlots is how many slots the file alone would take, where a rescale chose others; else zero.
	FileSlots int      `json:"file_slots,omitempty"`
	Delivery  Delivery `json:"delivery"`
	// IntervalMs, PauseMs and TimeoutMs are those of checkpoints; zero means the scheduler's default.
	IntervalMs int64 `json:"interval_ms,omitempty"`
	PauseMs    int64 `json:"pause_ms,omitempty"`
	TimeoutMs  int64 `json:"timeout_ms,omitempty"`
	Retain     int   `json:"retain,omitempty"`       // checkpoints kept besides the last
	MaxRestart int   `json:"max_restarts,omitempty"` // restarts in a row before the job fails; zero means no bound
	Applied    int64 `json:"applied"`
	// SleepMs is how long nothing has to happen before the job sleeps; zero means that it never does.
	SleepMs int64 `json:"sleep_ms,omitempty"`
	// Freshness lets input accumulate while the job sleeps.
	Freshness Freshness `json:"fresh,omitzero"`
	// Load decides on the parallelism; nil: the file does.
	Load *Load `json:"load,omitempty"`
	// Alike is the first of the revisions before this one, without a gap, from which it differs in code
	// alone: tasks that run one of them can take this one over. Zero: none is.
	Alike uint64 `json:"alike,omitempty"`
	// Before is the revision that ran well when this one came; zero: none did.
	Before uint64 `json:"before,omitempty"`
	// Canary is how many keys of 10,000 have the new code. All others have that of Before. Zero:
	// all keys have the same.
	Canary int `json:"canary,omitempty"`
	// SavepointIntervalMs and SavepointRetentionMs configure scheduled savepoints. Zero means the server's default, and a
	// negative interval disables them.
	SavepointIntervalMs  int64 `json:"sp_ms,omitempty"     `
	SavepointRetentionMs int64 `json:"sp_keep_ms,omitempty"`
}

// Slots is the number of slots that the revision needs: its highest parallelism.
func (r *Revision) Slots() int { return slices.Max(r.Widths) }

// Widths computes Revision.Widths of a graph.
func Widths(g *jobgraph.Graph) []int {
	var widths []int
	for _, region := range g.Regions() {
		width := 0
		for _, s := range region.Stages {
			width = max(width, g.Stages[s].Parallelism)
		}
		widths = append(widths, width)
	}
	return widths
}

// StartFrom chooses where a job that does not run starts; the zero value is the last checkpoint.
type StartFrom struct {
	Checkpoint uint64 `json:"checkpoint,omitempty"` // one that the pipeline retains
	Savepoint  string `json:"savepoint,omitempty"`
	Empty      bool   `json:"empty,omitempty"` // no state at all
	// Positions goes with a savepoint.
	Positions Positions `json:"positions,omitempty"`
	// AllowDuplicates accepts that exactly-once sinks show again what they showed after that point.
	AllowDuplicates bool `json:"allow_duplicates,omitempty"`
}

// ApplyPipeline makes a pipeline or gives it a new revision. Result.UID is its
// uid and Result.Number the revision. Applying what is current already changes nothing.
type ApplyPipeline struct {
	At        int64  `json:"at"`
	Namespace string `json:"namespace"`
	Name      string `json:"name"`
	// Nonce makes the uid of a new pipeline unique also across catalogs restored from a
	// backup: lower-case letters and digits. The counter in front of it is enough within one.
	Nonce string `json:"nonce,omitempty"`
	// Revision holds the definition; its Number and Applied are set by the catalog.
	Revision Revision `json:"revision"`
	Desired  Desired  `json:"desired,omitempty"` // empty: running for a new pipeline, else as it was
	// Expect, when set, is the revision number that the change was made against.
	Expect uint64    `json:"expect,omitempty"`
	From   StartFrom `json:"from"`
	// Succeeds makes a new pipeline the successor of another.
	Succeeds *Succession `json:"succeeds,omitempty"`
	// ByLoad: nobody has changed the pipeline, only its load asks for another parallelism.
	ByLoad bool `json:"by_load,omitempty"`
	// Migrates is set if the revision only replaces one of an earlier release. It is not rolled back if it fails, and it
	// restarts a job that has ended only if Restarts is set.
	Migrates bool `json:"migrates,omitempty" format:"48"`
	Restarts bool `json:"restarts,omitempty" format:"48"`
	// By is who applies it, and Again an earlier revision that it is once more.
	By    string `json:"by,omitempty"   `
	Again uint64 `json:"again,omitempty"`
	// Alike: from the revision that is there it differs in code alone.
	Alike bool `json:"alike,omitempty"`
	// Asleep: a new pipeline, which may sleep, has nothing to do before a record comes. So it does not start until then.
	Asleep bool `json:"asleep,omitempty"`
	// Diverges increments Pipeline.Divergences. A From that discards checkpoints does so by itself.
	Diverges bool `json:"diverges,omitempty"`
	// Repeats sets Pipeline.Repeats for a new pipeline.
	Repeats bool `json:"repeats,omitempty" format:"48"`
}

func (c *ApplyPipeline) apply(tx *txn) error {
	what := "apply pipeline " + c.Name
	if err := c.check(tx, what); err != nil {
		return err
	}
	old, exists := tx.PipelineNamed(c.Namespace, c.Name)
	if !exists {
		return c.create(tx, what)
	}
	if c.Succeeds != nil {
		return refuse(ErrExists, "%s: the pipeline already exists and cannot be used to backfill another pipeline", what)
	}
	if c.Expect != 0 && c.Expect != old.Current.Number {
		return refuse(ErrConflict, "%s: the pipeline is at revision %d, but the change is based on revision %d; review the diff again", what, old.Current.Number, c.Expect)
	}
	next := old.clone()
	next.Current = c.Revision
	next.Current.Number, next.Current.Applied = old.Current.Number, old.Current.Applied
	next.Current.Alike, next.Current.Before = old.Current.Alike, old.Current.Before
	if old.Current.Load != nil {
		next.Current.Load = c.Revision.Load.since(old.Current.Load.First)
	}
	if c.Desired != "" {
		next.Desired = c.Desired
	}
	revised := !sameRevision(&next.Current, &old.Current)
	if revised {
		next.Current.Number, next.Current.Applied, next.Current.Load = old.Current.Number+1, c.At, c.Revision.Load.since(0)
		next.Current.Alike = 0
		if c.ByLoad {
			next.Current.Applied, next.Current.Load = old.Current.Applied, c.Revision.Load.since(old.Current.first())
		} else {
			next.Current.Before = 0
			if err := tx.revise(what, old, next, c); err != nil {
				return err
			}
		}
	}
	if err := next.startFrom(tx, what, c.From); err != nil {
		return err
	}
	if err := next.acceptRepeats(what, next.Desired, c.From); err != nil {
		return err
	}
	next.divergeIf(tx, c.Diverges)
	if revised && !c.ByLoad && (!c.Migrates || c.Restarts) && next.Desired == DesiredRunning {
		next.Job.again(c.At)
	}
	tx.result.UID, tx.result.Number = next.UID, next.Current.Number
	if !revised && next.Desired == old.Desired && c.From == (StartFrom{}) {
		return nil
	}
	return tx.putWithin(what, next)
}

func (c *ApplyPipeline) create(tx *txn, what string) error {
	if c.Expect != 0 {
		return refuse(ErrNotFound, "%s: the change is based on revision %d, but the pipeline has been deleted", what, c.Expect)
	}
	if c.Revision.Canary != 0 {
		return refuse(ErrInvalid, "%s: a new pipeline cannot have a canary, because there is no previous version to process the remaining keys", what)
	}
	tx.counters.UID++
	p := &Pipeline{
		UID: fmt.Sprintf("p%d", tx.counters.UID), Namespace: c.Namespace, Name: c.Name, Created: c.At,
		Desired: c.Desired, Current: c.Revision, Job: Job{State: JobCreated, Since: c.At}, Succeeds: c.Succeeds, Repeats: c.Repeats,
	}
	if s := c.Succeeds; s != nil {
		if err := tx.succeeds(what, c.Namespace, s); err != nil {
			return err
		}
	}
	if c.Nonce != "" {
		p.UID += "-" + c.Nonce
	}
	if p.Desired == "" {
		p.Desired = DesiredRunning
	}
	p.Current.Number, p.Current.Applied, p.Current.Load = 1, c.At, c.Revision.Load.since(0)
	if err := p.startFrom(tx, what, c.From); err != nil {
		return err
	}
	p.divergeIf(tx, c.Diverges)
	p.Current.Alike, p.Current.Before = 0, 0
	if c.Asleep && p.Desired == DesiredRunning && p.Current.SleepMs > 0 && p.Succeeds == nil && p.Job.Base == nil {
		p.Job = Job{State: JobDormant, Since: c.At, Revision: 1, Rests: true}
	}
	if tx.Settings.keepsRevisions() {
		tx.remember(&PastRevision{UID: p.UID, Revision: p.Current, By: c.By})
	}
	before := tx.usedBefore(c.Namespace)
	tx.result.UID, tx.result.Number = p.UID, 1
	if err := tx.putPipeline(what, p); err != nil {
		return err
	}
	return tx.within(what, c.Namespace, before)
}

func (c *ApplyPipeline) check(tx *txn, what string) error {
	if err := checkName("pipeline", c.Name); err != nil {
		return err
	}
	if err := tx.requireNamespace(what, c.Namespace); err != nil {
		return err
	}
	if c.Desired != "" && c.Desired != DesiredRunning && c.Desired != DesiredStopped {
		return refuse(ErrInvalid, "%s: invalid desired state %q; expected %s or %s", what, c.Desired, DesiredRunning, DesiredStopped)
	}
	if len(c.Nonce) > MaxNonceBytes || checkNonce(c.Nonce) != nil {
		return refuse(ErrInvalid, "%s: invalid nonce (%d bytes): expected at most %d lowercase letters and digits", what, len(c.Nonce), MaxNonceBytes)
	}
	if len(c.By) > MaxByBytes {
		return refuse(ErrInvalid, "%s: the author's name is %d bytes long, but the limit is %d", what, len(c.By), MaxByBytes)
	}
	r := &c.Revision
	if r.Graph.IsZero() || r.Spec.IsZero() {
		return refuse(ErrInvalid, "%s: the job graph digest and the specification digest are required", what)
	}
	if len(r.Widths) < 1 || len(r.Widths) > MaxRegions {
		return refuse(ErrInvalid, "%s: the pipeline has %d failover regions, but it must have between 1 and %d; split it into several pipelines that are connected by topics", what, len(r.Widths), MaxRegions)
	}
	for _, w := range r.Widths {
		if w < 1 || w > jobgraph.MaxParallelism {
			return refuse(ErrInvalid, "%s: parallelism %d is out of range (1 to %d)", what, w, jobgraph.MaxParallelism)
		}
	}
	if r.Delivery != ExactlyOnce && r.Delivery != AtLeastOnce {
		return refuse(ErrInvalid, "%s: invalid delivery guarantee %q; expected %s or %s", what, r.Delivery, ExactlyOnce, AtLeastOnce)
	}
	if r.FileSlots < 0 || r.FileSlots > jobgraph.MaxParallelism {
		return refuse(ErrInvalid, "%s: the slot count %d in the pipeline file is out of range (1 to %d)", what, r.FileSlots, jobgraph.MaxParallelism)
	}
	if r.IntervalMs < 0 || r.PauseMs < 0 || r.TimeoutMs < 0 || r.MaxRestart < 0 || r.SleepMs < 0 || r.Freshness.Ms < 0 || r.SavepointRetentionMs < 0 {
		return refuse(ErrInvalid, "%s: checkpoint, restart and scale-to-zero options must not be negative", what)
	}
	if r.Canary < 0 || r.Canary >= AllKeys {
		return refuse(ErrInvalid, "%s: the canary's share of the keys (%d out of %d) must be greater than 0%% and less than 100%%", what, r.Canary, AllKeys)
	}
	if r.Canary != 0 && c.From != (StartFrom{}) {
		return refuse(ErrInvalid, "%s: a canary deployment must continue from the job's current state", what)
	}
	if r.Retain < 0 || r.Retain > MaxRetained {
		return refuse(ErrInvalid, "%s: cannot retain %d checkpoints, because the limit is %d; create savepoints to keep more", what, r.Retain, MaxRetained)
	}
	if len(r.Modules) > MaxModules {
		return refuse(ErrTooLarge, "%s: the pipeline uses %d modules, but the limit is %d; combine several functions into one module", what, len(r.Modules), MaxModules)
	}
	if err := r.Load.check(what, c.ByLoad); err != nil {
		return err
	}
	for i, d := range r.Modules {
		if slices.Contains(r.Modules[:i], d) {
			return refuse(ErrInvalid, "%s: module %s is listed twice", what, d.Short())
		}
		if !tx.hasModule(c.Namespace, d) {
			return refuse(ErrNotFound, "%s: namespace %s has no module %s; push it first", what, c.Namespace, d.Short())
		}
	}
	return nil
}

// SetDesired starts or stops a pipeline. From applies when the job does not run.
type SetDesired struct {
	At      int64     `json:"at"`
	UID     string    `json:"uid"`
	Desired Desired   `json:"desired"`
	From    StartFrom `json:"from"`
	// Doubt, when set, is decided about the last checkpoint's output where nothing tells whether it is visible.
	Doubt Doubt `json:"doubt,omitempty"`
	// AcceptLoss sets Job.LossAccepted.
	AcceptLoss bool `json:"accept_loss,omitempty"`
	// AcceptRepeats sets Job.RepeatsAccepted and counts a divergence, if Job.HasLaterOutput.
	AcceptRepeats bool `json:"accept_repeats,omitempty" format:"48"`
}

func (c *SetDesired) apply(tx *txn) error {
	p, what, err := tx.need("set desired state of pipeline", c.UID)
	if err != nil {
		return err
	}
	if c.Desired != DesiredRunning && c.Desired != DesiredStopped {
		return refuse(ErrInvalid, "%s: %q is neither %s nor %s", what, c.Desired, DesiredRunning, DesiredStopped)
	}
	next := p.clone()
	tx.result.UID = p.UID
	if err := next.startFrom(tx, what, c.From); err != nil {
		return err
	}
	if err := next.acceptRepeats(what, c.Desired, c.From); err != nil {
		return err
	}
	if err := next.decide(what, c.Doubt, c.From); err != nil {
		return err
	}
	if c.AcceptLoss {
		if err := next.acceptLoss(what); err != nil {
			return err
		}
	}
	if c.AcceptRepeats && p.Job.HasLaterOutput() {
		next.Job.RepeatsAccepted = true
		next.divergeIf(tx, true)
	}
	again := c.Desired == DesiredRunning && next.Job.again(c.At)
	if again && p.Job.Error != nil && p.Job.Error.Class == ErrorUser && tx.Settings.recordsDivergences() {
		next.Job.Resumed = true
	}
	if p.Desired == c.Desired && c.From == (StartFrom{}) && c.Doubt == "" && !c.AcceptLoss && !c.AcceptRepeats && !again {
		return nil
	}
	next.Desired = c.Desired
	return tx.putWithin(what, next)
}

// need finds a pipeline, and says what was wanted with its name in it.
func (s *State) need(what, uid string) (*Pipeline, string, error) {
	p, ok := s.Pipeline(uid)
	if !ok {
		return nil, "", refuse(ErrNotFound, "%s %q: the pipeline was deleted or never existed", what, uid[:min(len(uid), MaxNameBytes)])
	}
	return p, what + " " + p.Name, nil
}

// putWithin stores what may make the pipeline need more slots.
func (tx *txn) putWithin(what string, p *Pipeline) error {
	before := tx.usedBefore(p.Namespace)
	if err := tx.putPipeline(what, p); err != nil {
		return err
	}
	return tx.within(what, p.Namespace, before)
}

func (tx *txn) putPipeline(what string, p *Pipeline) error {
	p.Changed = tx.Revision
	if n := p.worstBytes(); n > MaxPipelineBytes {
		return refuse(ErrTooLarge, "%s: the pipeline's catalog entry could grow to %d bytes, but the limit is %d; use fewer modules or regions, a shorter name, or "+
			"fewer workers with more slots each", what, n, MaxPipelineBytes)
	}
	tx.keep(p)
	tx.changed(KindPipeline, p.UID)
	return nil
}

// worstBytes is the size that the entry can reach by checkpoints and errors
// alone. It is held at a limit when the definition or the slots change, so that
// neither a commit nor a failure is ever refused for its size.
func (p *Pipeline) worstBytes() int {
	full := *p
	full.Resyncs = Resyncs{}
	worst := Checkpoint{ID: 1 << 36, Attempt: 1 << 31, Manifest: Digest{1}, Revision: 1 << 31, Time: 1 << 52, NextTimer: 1 << 52}
	full.Job.Last = &worst
	full.Job.Retained = slices.Repeat([]Checkpoint{worst}, p.Current.Retain)
	full.Job.Error, full.Job.Failures, full.Job.RetryAt, full.Job.Restarts = nil, 1<<20, 1<<52, 1<<31
	full.Job.Doubt, full.Job.Left = AssumePublished, true
	full.Job.Rests = full.Job.Rests || p.Current.SleepMs > 0 || p.Current.Load != nil
	full.Current.Load = p.Current.Load.worst()
	if s := p.Succeeds; s != nil && !s.Graph.IsZero() {
		halted := *s
		halted.Halted = 1 << 52
		full.Succeeds = &halted
	}
	full.Job.Reserved, full.Job.Newest, full.Job.Publish = Range{First: 1 << 36, Last: 1 << 36}, 1<<36, 1<<36
	b, err := json.Marshal(&full)
	if err != nil {
		return MaxPipelineBytes + 1
	}
	return len(b) + maxErrorEntryBytes
}

// clone copies the entry as far as commands change it in place.
func (p *Pipeline) clone() *Pipeline {
	next := *p
	next.Job.Regions = slices.Clone(p.Job.Regions)
	return &next
}

func sameRevision(a, b *Revision) bool {
	x, y := *a, *b
	x.Modules, y.Modules, x.Widths, y.Widths = nil, nil, nil, nil
	ax, err1 := json.Marshal(x)
	by, err2 := json.Marshal(y)
	return err1 == nil && err2 == nil && string(ax) == string(by) && slices.Equal(a.Modules, b.Modules) && slices.Equal(a.Widths, b.Widths)
}

func checkNonce(s string) error {
	for i := range len(s) {
		if b := s[i]; !(b >= 'a' && b <= 'z' || b >= '0' && b <= '9') {
			return ErrInvalid
		}
	}
	return nil
}
