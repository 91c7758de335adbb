// Package query runs ad hoc SQL queries over topics and materialized views. It plans a query, runs
// its job on a worker or in this process, and streams the rows, without persisting anything.
package query

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync/atomic"
	"time"

	"github.com/weirstream/weir/abi/schema"
	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/auth"
	"github.com/weirstream/weir/platform/base/memory"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/plan/frontend"
	"github.com/weirstream/weir/platform/plan/pipelinespec"
	"github.com/weirstream/weir/platform/plan/planner"
	"github.com/weirstream/weir/platform/plan/sql/budget"
	"github.com/weirstream/weir/platform/plan/sql/syntax"
	"github.com/weirstream/weir/platform/plan/sqlfile"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/platform/service/topics"
	"github.com/weirstream/weir/platform/service/views"
	"github.com/weirstream/weir/platform/store/blob"
	"github.com/weirstream/weir/platform/store/snapshot"
	"github.com/weirstream/weir/platform/store/state"
	"github.com/weirstream/weir/platform/topics/jetstream"
	"github.com/weirstream/weir/raftmeta/catalog"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// Pipelines provides the UDFs and views that queries can use.
type Pipelines interface {
	Catalog() *catalog.State
	Module(ctx context.Context, namespace, name string) (planner.Module, bool)
	ModuleNames(namespace string) []string
	Views(ctx context.Context, namespace string) ([]pipelines.View, error)
	Tables(namespace string) []*catalog.Table
	StoredText(ctx context.Context, graph, spec catalog.Digest) ([]byte, error)
	HasSecret(namespace, name string) bool
	// Infer adds the columns that a script leaves to external systems.
	Infer(ctx context.Context, namespace string, script *frontend.Script, how pipelines.Inference) (*frontend.Script, error)
	PushInlineFunctions(ctx context.Context, namespace string, script *frontend.Script) error
}

// Options configures the service.
type Options struct {
	Topics *topics.Service
	Views  *views.Service
	Blobs  blob.Store // contains the checkpoints from which views are read
	// ManifestName returns the name under which a manifest is stored.
	ManifestName func(uid string, cp catalog.Checkpoint) string
	// SystemTable returns a table of a namespace that the server provides, or nil. It can be nil.
	SystemTable func(namespace, name string) *Supplied
	// DumpState returns the state of an operator.
	DumpState   func(ctx context.Context, r *weirv1.DumpStateRequest, send func(*weirv1.DumpStateResponse) error) error
	OpenSource  func(ctx context.Context, kind string, options json.RawMessage, rows *schema.Schema) (connector.Source, error)
	Pipelines   Pipelines
	NewOperator func(kind string) (operator.Operator, error)
	NewState    func(jobgraph.Backend, state.Options) (state.Backend, error)
	Log         *slog.Logger
	Clock       func() time.Time
	// Memory is the account of the process, and MemoryLimit is the limit of each query.
	Memory      *memory.Account
	MemoryLimit int64
	SpillDir    string
	// Timeout limits queries over bounded input; 0 means no limit.
	Timeout time.Duration
	// Limits returns the memory limits of a namespace.
	Limits func(namespace string) catalog.MemoryLimits
	// ReadTokenRequests reports whether a namespace lets read tokens call models and endpoints. Nil means that none does.
	ReadTokenRequests func(namespace string) bool
	// IncompleteTopic returns an incomplete result from which a topic is computed, or nil. It can be nil.
	IncompleteTopic func(ctx context.Context, namespace, name string) *weirv1.IncompleteResult
	// ShowDefinitions answers a SHOW statement about pipelines or materialized views. It can be nil.
	ShowDefinitions func(ctx context.Context, namespace string, s *syntax.Look) (*sqlfile.Answer, error)
	// Dispatch runs a job on a worker, or returns ErrNotStarted.
	Dispatch func(ctx context.Context, job *Job, send Send) error
}

// Service runs queries.
type Service struct {
	options   Options
	running   *admission
	number    *atomic.Uint64
	keys      *declaredKeys
	columns   *columnCache
	nonFinite bool // see KeepNonFinite
}

// New returns the service.
func New(o Options) *Service {
	return &Service{options: o, running: newAdmission(), number: new(atomic.Uint64), keys: new(declaredKeys), columns: new(columnCache)}
}

// Run runs a query over the current contents of its topics.
func (s *Service) Run(ctx context.Context, r *weirv1.RunQueryRequest, send func(*weirv1.RunQueryResponse) error) error {
	ctx = views.WithAfter(ctx, r.GetAfter())
	query := &request{RunQueryRequest: r}
	if lookup := s.lookupFor(query); lookup != nil {
		if rows := lookup(ctx, r.GetNamespace(), nil); rows != nil {
			return send(rows)
		}
	}
	return s.runPlanned(ctx, query, send)
}

// runPlanned runs a query as a job.
func (s *Service) runPlanned(ctx context.Context, r *request, send func(*weirv1.RunQueryResponse) error) error {
	leave, err := s.running.enter(ctx, topics.Namespace(r.GetNamespace()))
	if err != nil {
		return err
	}
	defer leave()
	if !r.GetFollow() {
		var cancel context.CancelFunc
		ctx, cancel = s.withTimeout(ctx)
		defer cancel()
	}
	for attempt := 1; ; attempt++ {
		out := &beginning{send: send}
		err := s.answer(ctx, r, out)
		if out.begun || attempt == mostAttempts || !errors.Is(err, catalog.ErrStale) {
			return err
		}
	}
}

func (s *Service) answer(ctx context.Context, r *request, out *beginning) error {
	ctx, cancel := context.WithCancel(ctx) // ends the leases
	defer cancel()
	tables := s.tablesFor(ctx, r)
	if snapshotOf(ctx) != nil {
		tables.list() // the first query takes the snapshot, even if it reads no view
	}
	plan, script, err := s.plan(r, tables)
	if err = cmp.Or(tables.checkDefinitions(), err); err != nil {
		return err
	}
	if script.Answer != nil || script.Explain {
		tables.explainIndexes()
		return out.put(tables.hideCredentials(ctx, ready(script, plan, tables.notes)))
	}
	if err := tables.admitCredentials(ctx, r.script.SQL, plan.Graph); err != nil {
		return err
	}
	prefix, err := s.admitRequests(ctx, tables.namespace, r.script.SQL, plan)
	if err != nil {
		return err
	}
	if err := tables.holdViews(); err != nil {
		return err
	}
	first := &weirv1.RunQueryResponse{Notes: append(tables.notes, script.Notes...), Columns: columnsOf(script), Follows: !script.Once, Changes: !script.Once && script.Changes}
	first.Incomplete = append(tables.views.incomplete(ctx), s.incompleteTopics(ctx, plan.Graph)...)
	if out.first = first; !script.Once || len(tables.views.held) == 0 { // the query is never restarted
		if err := out.end(); err != nil {
			return err
		}
	}
	job := s.newJob(prefix, tables.namespace, plan.Graph)
	job.Bounded, job.Inferred, job.Sampled = script.Once, tables.inferred, script.Sampled
	job.SkipsInvalid = script.SkipsInvalid
	job.Filters = sourceFilters(script.File, script.Undeclared)
	if script.Once && len(script.Undeclared) > 0 {
		job.Cutoff = cutoffOf(script.File)
	}
	job.Progress = r.GetProgress() && script.Once && len(tables.views.held) == 0
	if err := s.run(ctx, job, tables, out.put); err != nil {
		return err
	}
	return out.end()
}

func columnsOf(script *sqlfile.Script) (out []*weirv1.QueryColumn) {
	for _, c := range script.Result {
		out = append(out, &weirv1.QueryColumn{Name: c.Name, Type: c.Type.Plain()})
	}
	return out
}

func (s *Service) tables(ctx context.Context, namespace string) *tables {
	t := &tables{ctx: ctx, topics: s.options.Topics, pipelines: s.options.Pipelines, namespace: topics.Namespace(namespace)}
	t.keys = map[string][]string{}
	t.views = &queryViews{service: s, held: map[string]*held{}, manifests: map[string]*snapshot.Manifest{}}
	return t
}

// tablesFor returns the tables that a query can read.
func (s *Service) tablesFor(ctx context.Context, r *request) *tables {
	t := s.tables(ctx, r.GetNamespace())
	t.supplied = r.supplied
	return t
}

// plan plans a query within the time and the memory of a query, even if it then follows its input without a time limit.
func (s *Service) plan(r *request, tables *tables) (*planner.Plan, *sqlfile.Script, error) {
	ctx, cancel := s.withTimeout(tables.ctx)
	defer cancel()
	meter, done := pipelines.PlanningMeter(ctx, s.options.Memory, tables.namespace, s.options.Limits(tables.namespace), s.options.MemoryLimit)
	defer done()
	plan, script, err := s.planMetered(meter, r, tables)
	return plan, script, classify(err)
}

func (s *Service) planMetered(meter *budget.Meter, r *request, tables *tables) (*planner.Plan, *sqlfile.Script, error) {
	submitted := r.parse(meter)
	compile := func(script *frontend.Script) (*sqlfile.Script, []pipelinespec.Problem, error) {
		return sqlfile.Compile(meter, sqlfile.Request{Name: "query", SQL: script.SQL, Topics: tables, Once: !r.GetFollow(), Observer: sqlfile.Observer{Columns: tables.checked}})
	}
	if tables.pipelines != nil {
		if err := tables.pipelines.PushInlineFunctions(tables.ctx, tables.namespace, submitted); err != nil {
			return nil, nil, err
		}
	}
	typed := submitted.Typed(tables.Module)
	whole := typed.WithDefinitions(tables.lasting, tables.object, tables.parsedObjects(submitted.SQL.Parsed)...)
	refused := func(problems []pipelinespec.Problem) error {
		return &pipelines.ProblemsError{Problems: typed.AttributeProblems(whole, problems)}
	}
	inferred, err := tables.infer(submitted, whole)
	if bad, ok := errors.AsType[*pipelines.ProblemsError](err); ok {
		if tables.checked == nil {
			return nil, nil, refused(bad.Problems)
		}
		// A persistent table that is being defined requires no columns if it is only a template for LIKE.
		if _, problems, err := compile(whole); err != nil || len(problems) > 0 {
			return nil, nil, cmp.Or(err, refused(bad.Problems))
		}
		inferred = whole
	} else if err != nil {
		return nil, nil, err
	}
	script, problems, err := compile(inferred)
	if err != nil {
		return nil, nil, err
	}
	if len(problems) > 0 {
		return nil, nil, refused(problems)
	}
	begin := pipelinespec.Pos{Line: 1, Column: 1}
	if script.Answer != nil {
		return nil, script, nil
	}
	if script.Result == nil && !script.Explain {
		return nil, nil, refused([]pipelinespec.Problem{{Pos: begin, Message: "the SQL script contains no query that returns rows", Hint: "run INSERT INTO as a pipeline: weir pipeline apply FILE.sql"}})
	}
	if len(script.File.Sinks) > 1 && !script.Explain {
		return nil, nil, refused([]pipelinespec.Problem{{Pos: begin, Message: "an ad hoc query cannot write to a table", Hint: "run INSERT INTO as a pipeline: weir pipeline apply FILE.sql"}})
	}
	if script.Once && len(script.Endless) > 0 {
		table := script.Endless[0]
		return nil, nil, refused([]pipelinespec.Problem{{Pos: table.Pos, Message: fmt.Sprintf("table %s is unbounded, but a batch query requires bounded input", table.Value), Hint: "set an end in the table's options (such as 'number-of-rows' for datagen or 'bounded' for Kafka), use weir sql --follow, or run the query as a pipeline"}})
	}
	if len(script.Views) > 0 {
		return nil, nil, refused([]pipelinespec.Problem{{Pos: script.Views[0].Pos, Message: "an ad hoc query cannot create a materialized view", Hint: "create the view in a pipeline: weir pipeline apply FILE.sql"}})
	}
	if !script.Once && !script.Explain && len(tables.views.held) > 0 {
		if plan, following, err := s.planFollowing(meter, r, tables); plan != nil || err != nil {
			return plan, following, err
		}
	}
	tables.narrow(script.File)
	script.File.Namespace.Value = tables.namespace
	for i := range script.File.Sources {
		src := &script.File.Sources[i]
		if src.File.Value != "" {
			return nil, nil, refused([]pipelinespec.Problem{{Pos: src.Pos, Message: fmt.Sprintf("table %s reads a file, but ad hoc queries do not support local files in the file connector", src.Name.Value), Hint: "publish the file to a topic with weir topic publish, or query it locally with weir run"}})
		}
		src.Bounded = src.Bounded || script.Once && src.Topic.Value != ""
	}
	plan, problems, err := planner.MakeMetered(meter, script.File, tables, nil)
	if err != nil {
		return nil, nil, err
	}
	if tables.usesSecrets {
		if err := admitSecrets(auth.From(tables.ctx), submitted.SQL); err != nil {
			return nil, nil, err
		}
	}
	if len(problems) > 0 {
		return nil, nil, refused(problems)
	}
	return plan, script, nil
}

// infer adds the columns that a script leaves to external systems. whole is the submitted script with its persistent
// tables.
func (t *tables) infer(submitted, whole *frontend.Script) (*frontend.Script, error) {
	if t.pipelines == nil {
		return whole, nil
	}
	inferred, err := t.pipelines.Infer(t.ctx, t.namespace, whole, pipelines.Inference{Persistent: !setsOptions(submitted.SQL), Draft: t.checked != nil})
	t.infersColumns = t.infersColumns || err != nil || inferred.SQL.Text != whole.SQL.Text
	return inferred, err
}

// tables are the topics and the views of a namespace, for the planner and for SQL.
type tables struct {
	ctx         context.Context
	topics      *topics.Service
	pipelines   Pipelines
	views       *queryViews
	namespace   string
	inferred    []string // see Job.Inferred
	notes       []string
	supplied    map[string]*Supplied
	usesSecrets bool                   // the planner has looked up a secret
	checked     *sqlfile.ColumnRecords // nil unless definitions are being checked
	keys        map[string][]string    // see Key
	definitions *catalog.State         // nil until a name is resolved
	resolved    []catalog.Object       // the names that were looked up in it

	infersColumns bool // the plan depends on the records of a topic, or on an external system
}

// Module implements planner.World.
func (t *tables) Module(name string) (planner.Module, bool) {
	return t.pipelines.Module(t.ctx, t.namespace, name)
}

// ModuleNames implements planner.World.
func (t *tables) ModuleNames() []string { return t.pipelines.ModuleNames(t.namespace) }

// Topic implements planner.World.
func (t *tables) Topic(name string) (jetstream.Topic, bool) {
	return t.topics.Topic(t.namespace, name)
}

// TopicNames implements planner.World.
func (t *tables) TopicNames() []string { return t.topics.Names(t.namespace) }

// Names implements sqlfile.Topics.
func (t *tables) Names() []string {
	names := append(t.viewNames(), t.TopicNames()...)
	for _, l := range t.pipelines.Tables(t.namespace) {
		names = append(names, l.Name)
	}
	return names
}

func joined(parts []string) string { return strings.Join(parts, ", ") }
