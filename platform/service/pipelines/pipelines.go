// Package pipelines finds, describes, stops, resumes and deletes pipelines, and reads their stored files and job
// graphs. Its subpackages build on it, and package components wires them together.
package pipelines

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/schema"
	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/logbook"
	"github.com/weirstream/weir/platform/base/memory"
	"github.com/weirstream/weir/platform/base/problem"
	"github.com/weirstream/weir/platform/control/cluster"
	"github.com/weirstream/weir/platform/migrate"
	"github.com/weirstream/weir/platform/plan/pipelinespec"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/service/diagnose"
	"github.com/weirstream/weir/platform/service/topics"
	"github.com/weirstream/weir/platform/store/blob"
	"github.com/weirstream/weir/platform/store/modules"
	"github.com/weirstream/weir/platform/store/objects"
	"github.com/weirstream/weir/platform/store/snapshot"
	"github.com/weirstream/weir/raftmeta"
	"github.com/weirstream/weir/raftmeta/catalog"
	"github.com/weirstream/weir/raftmeta/jobgraph"
	"github.com/weirstream/weir/scheduler"
	"github.com/weirstream/weir/wasmhost/profile"
)

// PutObject stores an object that is named by its content.
func (s *Service) PutObject(ctx context.Context, name string, b []byte) error {
	return blob.PutContent(ctx, s.Options.Blobs, name, b)
}

func followsLoad(l *catalog.Load) *weirv1.FollowedLoad {
	if l == nil {
		return nil
	}
	return &weirv1.FollowedLoad{Min: uint32(l.Least), Max: uint32(l.Most), Since: Timestamp(l.Since), Cause: l.Cause}
}

// DetailTimeout limits how long a status or a list waits for the details that come from the object store and from NATS.
const DetailTimeout = 4 * time.Second

// MaxListed bounds a list of pipelines.
const MaxListed = 10000

// Jobs tells how jobs stand beyond the catalog: the scheduler's shell.
type Jobs interface {
	Status(uid string) (scheduler.Status, bool)
}

// Tasks gives the newest meters of an attempt's tasks, wherever they run.
type Tasks interface {
	Tasks(uid string, attempt uint64) []cluster.TaskNumbers
}

// Report is what is known of a pipeline's last checkpoint beyond the catalog.
type Report struct {
	ID         uint64
	Took       time.Duration
	SizeBytes  int64 // what it added
	TotalBytes int64 // what its manifest names
	// NoOmissions is set if the manifest is known to contain no counts of missing rows.
	NoOmissions bool
}

// Options is what a service needs. The functions from Report on may be nil.
type Options struct {
	Node    *raftmeta.Node
	Blobs   blob.Store
	Modules *modules.Store
	Topics  *topics.Service
	Logs    *logbook.Book
	Jobs    Jobs
	Tasks   Tasks
	// Memory is the account of the process, and QueryBytes limits the memory for planning one script.
	Memory     *memory.Account
	QueryBytes int64
	// ReadScript returns the module of an inline function.
	ReadScript func(name, source string) ([]byte, []frame.Asset, error)
	// ManifestName says where manifests are kept,
	// TotalBytes how large everything is that a manifest names.
	ManifestName func(uid string, cp catalog.Checkpoint) string
	TotalBytes   func(*snapshot.Manifest) int64
	Report       func(uid string) (Report, bool)
	// Workflows describes the suspended handlers of a pipeline. It can be nil.
	Workflows func(context.Context, *catalog.Pipeline) diagnose.Workflows
	// Profile samples the functions of an operator. It can be nil.
	Profile func(ctx context.Context, p *catalog.Pipeline, operator string, d time.Duration) (*profile.Profile, error)
	// UnfinishedWorkflows names the workflows of a pipeline that have not ended, or returns an empty string.
	UnfinishedWorkflows func(context.Context, *catalog.Pipeline) (string, error)
	// QueuedMessages describes the function messages that wait in a pipeline's state, or returns an empty string.
	QueuedMessages func(context.Context, *catalog.Pipeline, *jobgraph.Graph) (string, error)
	// MarkedReader describes another pipeline that is marked as incomplete because of this one, or returns an empty string.
	MarkedReader func(context.Context, *catalog.Pipeline) string
	// CountPending returns the number of pending rows that a pipeline has in the database of a sink.
	CountPending func(ctx context.Context, p *catalog.Pipeline, sink *jobgraph.Operator) (int, error)
	// Stuck says why a pipeline's checkpoint cannot be written; empty if it can.
	Stuck func(uid string) string
	// LogTrouble says why the log refuses messages; empty if it does not.
	LogTrouble func() string
	// Release gives back what the sources of a pipeline that is gone hold in other systems.
	Release func(ctx context.Context, p *catalog.Pipeline, g *jobgraph.Graph, past []*jobgraph.Graph) (warnings []string)
	// OpenSource opens a source to check its history. Connects reports whether this process may open those of
	// external systems.
	OpenSource func(ctx context.Context, kind string, options json.RawMessage, rows *schema.Schema) (connector.Source, error)
	Connects   bool
	// CheckDestination returns an error if a sink cannot write to its destination. It is called only if Connects is set.
	CheckDestination func(ctx context.Context, namespace string, sink *jobgraph.Operator) error
	// HasRows reports whether the table of a sink is known to contain rows. It is called only if Connects is set.
	HasRows func(ctx context.Context, namespace string, sink *jobgraph.Operator) bool
	// Describe infers the columns of a source from its external system.
	Describe func(ctx context.Context, namespace, kind string, options json.RawMessage) (connector.Description, error)
	// Interrupt ends the running attempt of a pipeline without a final checkpoint.
	Interrupt func(uid string)
	// Deleted removes the objects of a pipeline that is gone.
	Deleted func(ctx context.Context, uid string) error
	// Warnings returns the warnings about the server that belong in a pipeline's status.
	Warnings func(*catalog.Pipeline) []string
	// Interval is that of checkpoints where a pipeline's file names none.
	Interval time.Duration
	// Patience is how long load has to last before it changes a parallelism; zero: the scheduler's default.
	Patience scheduler.ScaleDelays
	// Letters is the retention of new dead-letter topics.
	Letters catalog.Retention
	Clock   func() time.Time
	Log     *slog.Logger // nil: nothing is said

	// HoldingWriter returns the pipeline that keeps the watermark of a source below a time. It can be nil.
	HoldingWriter func(ctx context.Context, p *catalog.Pipeline, source string, below int64) (diagnose.Writer, error)
}

// Service serves pipelines.
type Service struct {
	Options Options
	*shared
	draft *Draft // nil for the real catalog
}

// shared is the state that a Service has in common with its drafts.
type shared struct {
	// naming is held, shared, from keeping a graph or a file until the catalog names
	// it, and alone by the sweep while it deletes one.
	naming  sync.RWMutex
	orphans map[string]time.Time // objects that nothing names, since when; of Sweep alone

	typing sync.Mutex // held while a pipeline with stateful functions is applied

	mu    sync.Mutex // guards what follows
	uses  map[catalog.Digest]Uses
	types map[string]string // type with its namespace -> uid of the pipeline that had it when it was last looked for
}

// New returns a service with defaults for the options that are not set.
func New(o Options) *Service {
	if o.Clock == nil {
		o.Clock = time.Now
	}
	if o.Report == nil {
		o.Report = func(string) (Report, bool) { return Report{}, false }
	}
	if o.Interrupt == nil {
		o.Interrupt = func(string) {}
	}
	if o.Stuck == nil {
		o.Stuck = func(string) string { return "" }
	}
	if o.LogTrouble == nil {
		o.LogTrouble = func() string { return "" }
	}
	if o.Warnings == nil {
		o.Warnings = func(*catalog.Pipeline) []string { return nil }
	}
	if o.Patience == (scheduler.ScaleDelays{}) {
		o.Patience = scheduler.DefaultScaleDelays
	}
	if o.Log == nil {
		o.Log = slog.New(slog.DiscardHandler)
	}
	return &Service{Options: o, shared: &shared{uses: map[catalog.Digest]Uses{}, types: map[string]string{}}}
}

// ProblemsError says what is wrong with a pipeline file, with places and hints.
type ProblemsError struct {
	Pipeline string
	Problems []pipelinespec.Problem
}

func (e *ProblemsError) Error() string {
	text := fmt.Sprintf("found %d errors; first error: %s", len(e.Problems), e.Problems[0].Error())
	if len(e.Problems) == 1 {
		text = e.Problems[0].Error()
	}
	return text
}

// Unwrap makes it an invalid value.
func (e *ProblemsError) Unwrap() error { return catalog.ErrInvalid }

// Problems makes messages of problems.
func Problems(list []pipelinespec.Problem) []*weirv1.Problem {
	var out []*weirv1.Problem
	for _, p := range list {
		out = append(out, &weirv1.Problem{Message: p.Message, Hint: p.Hint, Line: uint32(p.Pos.Line), Column: uint32(p.Pos.Column)})
	}
	return out
}

// ErrRefused says that a pipeline's state forbids what was asked.
var ErrRefused = errors.New("refused")

func (s *Service) Now() int64 { return s.Options.Clock().UnixMicro() }

// Catalog returns the current version of the catalog, or that of the service's draft.
func (s *Service) Catalog() *catalog.State {
	if s.draft != nil {
		return s.draft.State
	}
	return s.Options.Node.View()
}

func (s *Service) Find(what, namespace, name string) (*catalog.Pipeline, error) {
	p, ok := s.Catalog().PipelineNamed(topics.Namespace(namespace), name)
	if !ok {
		return nil, problem.Hint(problem.Refuse(catalog.ErrNotFound, "%s pipeline %q: no such pipeline in namespace %s", what, name, topics.Namespace(namespace)),
			"weir pipeline list shows the existing pipelines; weir pipeline apply FILE creates one")
	}
	return p, nil
}

// CurrentError is the error that keeps a job from running. One that it has got over is
// history, which its log keeps.
func CurrentError(p *catalog.Pipeline) *catalog.JobError {
	switch p.Shown() {
	case catalog.JobRestarting, catalog.JobStarting, catalog.JobFailed:
		if e := p.Job.Error; e != nil && e.Class != catalog.ErrorNoFinalCheckpoint {
			return e
		}
	}
	return nil
}

// Describe is a pipeline as the catalog has it.
func (s *Service) Describe(state *catalog.State, p *catalog.Pipeline) *weirv1.Pipeline {
	out := &weirv1.Pipeline{
		Namespace: p.Namespace, Name: p.Name, Uid: p.UID, Revision: p.Current.Shown(p.Current.Number), Desired: string(p.Desired), State: string(p.Shown()),
		Attempt: p.Job.Attempt, Parallelism: uint32(p.Current.Slots()), Created: Timestamp(p.Created), Updated: Timestamp(p.Current.Applied),
		Restarts: p.Job.Restarts, RunningRevision: p.Current.Shown(p.Job.Revision), Autoscaling: followsLoad(p.Current.Load), FileParallelism: uint32(p.Current.Slots()),
	}
	switch {
	case p.Job.State.Active():
		out.RunningParallelism = uint32(p.Job.Slots.Len())
	case p.Job.State == catalog.JobDormant && p.Current.Covers(p.Job.Revision): // at which it is woken
		out.RunningParallelism = out.Parallelism
	}
	if r := &p.Current; r.Canary != 0 {
		out.Canary = &weirv1.Canary{Share: uint32(r.Canary), Since: Timestamp(r.Applied), Others: r.Before}
	}
	if out.OriginUid = p.Origin; p.Succeeds != nil {
		if old, ok := state.Pipeline(p.Succeeds.UID); ok {
			out.Replaces = old.Name
		}
	}
	if p.Current.FileSlots != 0 {
		out.FileParallelism = uint32(p.Current.FileSlots)
	}
	if e := CurrentError(p); e != nil {
		out.Error, out.ErrorHint = e.Text, ErrorHint(p, e)
	}
	out.Modules = ModuleReferences(state, p.Namespace, p.Current.Modules)
	return out
}

// ModuleReferences names modules with their versions.
func ModuleReferences(state *catalog.State, namespace string, modules []catalog.Digest) (out []string) {
	for _, d := range modules {
		out = append(out, ModuleName(state, namespace, d)+"@sha256:"+d.String())
	}
	return out
}

func Timestamp(micros int64) *timestamppb.Timestamp {
	if micros == 0 {
		return nil
	}
	return timestamppb.New(time.UnixMicro(micros))
}

// ModuleName finds the name under which a module is kept.
func ModuleName(state *catalog.State, namespace string, d catalog.Digest) string {
	for m := range state.Modules(namespace) {
		if _, ok := m.Version(d); ok {
			return m.Name
		}
	}
	return d.Short()
}

// List gives a namespace's pipelines by name.
func (s *Service) List(ctx context.Context, r *weirv1.ListPipelinesRequest) (*weirv1.ListPipelinesResponse, error) {
	ctx, cancel := context.WithTimeout(ctx, DetailTimeout)
	defer cancel()
	out, state := &weirv1.ListPipelinesResponse{}, s.Catalog()
	for p := range state.Pipelines(topics.Namespace(r.GetNamespace())) {
		if len(out.Pipelines) == MaxListed {
			return nil, problem.Refuse(catalog.ErrTooLarge, "cannot list pipelines: namespace %s exceeds the listing limit of %d pipelines; use several namespaces", topics.Namespace(r.GetNamespace()), MaxListed)
		}
		m := s.Describe(state, p)
		s.DescribeSleep(ctx, p, m)
		out.Pipelines = append(out.Pipelines, m)
	}
	return out, nil
}

// ReadObject reads an object and holds it against its digest.
func (s *Service) ReadObject(ctx context.Context, name string, want catalog.Digest) ([]byte, error) {
	if s.draft != nil && s.draft.Objects[name] != nil {
		return s.draft.Objects[name], nil
	}
	b, err := blob.ReadRange(ctx, s.Options.Blobs, name, 0, -1)
	if err != nil {
		return nil, err
	}
	if sha256.Sum256(b) != [sha256.Size]byte(want) {
		return nil, fmt.Errorf("object %s is corrupt: digest mismatch; restore it from a backup, or apply the file again", name)
	}
	return b, nil
}

// StoredGraph reads a revision's graph.
func (s *Service) StoredGraph(ctx context.Context, d catalog.Digest) (*jobgraph.Graph, error) {
	b, err := s.EncodedGraph(ctx, d)
	if err != nil {
		return nil, err
	}
	return migrate.DecodeGraph(b)
}

// StoredText reads a revision's file, and migrates it if necessary.
func (s *Service) StoredText(ctx context.Context, graph, spec catalog.Digest) ([]byte, error) {
	text, err := s.ReadObject(ctx, objects.File(spec), spec)
	if err != nil {
		return nil, err
	}
	migrated := migrate.Text(text)
	if bytes.Equal(migrated, text) {
		return text, nil
	}
	g, err := s.StoredGraph(ctx, graph)
	if err != nil || !migrate.IsFormer(g) {
		return text, err
	}
	return migrated, nil
}

// EncodedGraph reads a revision's graph without decoding it.
func (s *Service) EncodedGraph(ctx context.Context, d catalog.Digest) ([]byte, error) {
	b, err := s.ReadObject(ctx, objects.Graph(d), d)
	if err != nil {
		return nil, fmt.Errorf("cannot read job graph %s: %w", d.Short(), err)
	}
	return b, nil
}
