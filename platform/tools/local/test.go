package local

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"time"

	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/function/udf"
	"github.com/weirstream/weir/platform/engine/operator/registry"
	"github.com/weirstream/weir/platform/engine/operator/sink"
	"github.com/weirstream/weir/platform/engine/operator/source"
	"github.com/weirstream/weir/platform/engine/operator/statefun/fetch"
	"github.com/weirstream/weir/platform/engine/operator/statefun/remote"
	"github.com/weirstream/weir/platform/engine/operator/support/deadletter"
	"github.com/weirstream/weir/platform/engine/runtime"
	"github.com/weirstream/weir/platform/plan/planner"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/element"
	"github.com/weirstream/weir/platform/record/format/csv"
	"github.com/weirstream/weir/platform/record/format/textfile"
	"github.com/weirstream/weir/platform/store/snapshot"
	"github.com/weirstream/weir/platform/store/state"
	"github.com/weirstream/weir/platform/store/state/backends"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// Step is a record of a test's input, or a move of time.
type Step struct {
	Source           string // by name, or of the function's input that it feeds; "" is the only one
	Record           []byte // nil: time moves
	Header           string // the names of the fields, where the record is a row of a file of CSV
	Watermark, Clock time.Time
	End              time.Time // the last step: the clock goes no further
	Response         []byte    // in JSON: how an endpoint answers from this step on
	Place            string    // file and line, for errors
}

// Row is a row that came out of a test.
type Row struct {
	Sink     string // its name; empty for dead letters
	Operator string // what it is fed from
	Output   string // the output's name in the manifest
	Main     bool   // it is the first output
	Retracts bool
	Line     []byte // valid during the call
}

// TestOptions of one test.
type TestOptions struct {
	Pipeline string
	Steps    []Step
	Emit     func(Row)
	Log      *slog.Logger
	// Residency lets the tests of an SDK keep or evict all suspended handlers.
	Residency udf.Residency
}

// epoch is where a test's clock stands until a step moves it.
var epoch = time.Date(2000, time.January, 1, 0, 0, 0, 0, time.UTC)

// Test runs a pipeline over steps, one after the other, under virtual time. Where
// no step moves event time, rows do, as the pipeline says of its sources.
func Test(ctx context.Context, o TestOptions) (err error) {
	p, err := open(ctx, o.Pipeline, nil, false)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, p.close()) }()
	plan, err := p.planOneTask(o.Pipeline)
	if err != nil {
		return err
	}
	t := &test{project: p, options: o, graph: plan.Graph, clock: epoch, decoders: map[string]*decoder{}}
	for _, s := range o.Steps {
		t.manual = t.manual || !s.Watermark.IsZero()
	}
	if t.direct, err = runtime.NewDirect(ctx, runtime.Job{Pipeline: p.file.Name.Value, PipelineUID: "test", Attempt: 1}, plan.Graph, t.services()); err != nil {
		return err
	}
	defer func() {
		err = errors.Join(err, t.direct.Close())
		t.left.tell(quiet(o.Log), false)
	}()
	if err := t.openSources(); err != nil {
		return err
	}
	return t.run()
}

// planOneTask is like plan with a parallelism of 1.
func (p *project) planOneTask(path string) (*planner.Plan, error) {
	p.file.Parallelism = 1
	for i := range p.file.Operators {
		p.file.Operators[i].Parallelism = 0
	}
	for i := range p.file.Sinks {
		p.file.Sinks[i].Parallelism = 0
	}
	return p.plan(path)
}

// test is one run of a test.
type test struct {
	*project
	options  TestOptions
	graph    *jobgraph.Graph
	direct   *runtime.Direct
	decoders map[string]*decoder
	clock    time.Time
	manual   bool      // steps move event time, rows do not
	end      time.Time // the clock goes no further; zero: until nothing is left
	left     left
	stubs    responseStubs
	errors   openErrors
}

func (t *test) services() runtime.Services {
	return runtime.Services{
		Log:   quiet(t.options.Log),
		Clock: func() time.Time { return t.clock },
		NewState: func(op *jobgraph.Operator, _ runtime.Groups) (state.Backend, error) {
			d, err := registry.States(op)
			if err != nil {
				return nil, err
			}
			b, err := backends.Memory(state.Options{Descriptors: d})
			return t.left.watch(d, b), err
		},
		Items: func(*jobgraph.Operator, int, int) ([]snapshot.Item, uint64, error) { return nil, 0, nil },
		NewOperator: func(kind string) (operator.Operator, error) {
			switch kind {
			case sink.Kind:
				return &rowSink{test: t}, nil
			case remote.Kind:
				return &remoteInTest{modules: udf.Deps{Modules: t.modules}}, nil
			case fetch.Kind:
				return &outside{}, nil
			}
			return t.newOperator(kind, quiet(t.options.Log), &t.stubs, t.options.Residency)
		},
	}
}

// openSources makes a decoder for each source; its output is the direct run's.
func (t *test) openSources() error {
	for s := range t.graph.Stages {
		for i := range t.graph.Stages[s].Operators {
			op := &t.graph.Stages[s].Operators[i]
			if op.Kind != source.Kind {
				continue
			}
			outputs, err := runtime.Schemas(op.Outputs)
			if err != nil {
				return err
			}
			d, err := newDecoder(&operator.Context{
				Identity: operator.Identity{Pipeline: t.file.Name.Value, Operator: op.ID, Parallelism: 1},
				Config:   op.Config, Outputs: outputs, Output: t.direct.Source(op.ID), Clock: func() int64 { return t.clock.UnixMicro() },
			})
			if err != nil {
				return fmt.Errorf("source %s: %w", op.ID, err)
			}
			t.decoders[op.ID] = d
		}
	}
	return nil
}

func (t *test) run() error {
	for _, s := range t.options.Steps {
		if err := t.step(s); err != nil {
			return fmt.Errorf("%s: %w", s.Place, err)
		}
	}
	if err := t.finish(); err != nil {
		return err
	}
	for _, s := range t.file.Sources {
		if err := t.direct.End(s.Name.Value); err != nil {
			return err
		}
	}
	return t.finish() // the last windows can have sent messages
}

func (t *test) step(s Step) error {
	if !t.end.IsZero() {
		return errors.New("the test case has already ended, so no more lines are allowed")
	}
	t.end = s.End
	if s.Response != nil {
		return t.stubs.add(s.Response, t.endpointNames())
	}
	if !s.Clock.IsZero() {
		if err := t.advance(s.Clock); err != nil {
			return err
		}
	}
	if !s.Watermark.IsZero() {
		w := element.Watermark{Time: s.Watermark.UnixMicro()}
		if s.Source != "" {
			name, err := t.sourceNamed(s.Source)
			if err != nil {
				return err
			}
			return t.direct.Watermark(name, w)
		}
		for _, src := range t.file.Sources {
			if err := t.direct.Watermark(src.Name.Value, w); err != nil {
				return err
			}
		}
	}
	if s.Record == nil {
		return nil
	}
	name, err := t.sourceNamed(s.Source)
	if t.file.Functions != nil && s.Source == "" && addressed(s.Record) {
		name, err = planner.MessagesID, nil
	}
	if err != nil {
		return err
	}
	d := t.decoders[name]
	if err := t.add(d, s); err != nil {
		return err
	}
	b := d.finish()
	if b == nil {
		return nil
	}
	if err := t.direct.Emit(name, source.Rows, b); err != nil {
		return err
	}
	if t.manual {
		return nil
	}
	return t.direct.Watermark(name, d.watermark())
}

// add gives a step's record to its source. Lines of CSV that stand in a file of
// steps begin with the names of their fields where the pipeline's file does.
func (t *test) add(d *decoder, s Step) error {
	if s.Header != "" {
		return d.add(textfile.Record{Value: s.Record, Number: d.next()}, map[string][]byte{csv.HeaderField: []byte(s.Header)})
	}
	if d.lines == 0 && d.text.Format == "csv" && d.text.Header != textfile.NoHeader {
		h, err := csv.ReadHead(s.Record, d.builder.Schema(), d.text.Options)
		if d.text.Header == textfile.WithHeader || err == nil && (h.Fits(d.builder.Schema()) || h.IsHeader(d.builder.Schema())) {
			d.next()
			said := d.text.Options
			said.Header = string(s.Record)
			return d.follow(said)
		}
	}
	return d.add(textfile.Record{Value: s.Record, Number: d.next()}, nil)
}

// rowSink hands rows to the test, as JSON whatever the sink's format.
type rowSink struct {
	lineSink
	test *test
	row  Row
}

func (s *rowSink) Open(ctx *operator.Context) error {
	config, err := json.Marshal(sink.Config{})
	if err != nil {
		return err
	}
	asJSON := *ctx
	asJSON.Config = config
	if err := s.lineSink.Open(&asJSON); err != nil {
		return err
	}
	from, output := sinkOf(s.test.graph, ctx.Operator)
	if _, o, ok := s.test.graph.Operator(from); ok {
		from = planner.NameInFile(o)
	}
	name, main := s.test.outputName(from, output)
	if egress, ok := strings.CutPrefix(ctx.Operator, planner.EgressPrefix); ok {
		s.encoder = egressLines{}
		_, name, _ = strings.Cut(egress, "/")
	} else if ctx.Operator == planner.RepliesID {
		name = answersSink
	}
	s.row = Row{Sink: sinkName(ctx.Operator), Operator: from, Output: name, Main: main}
	return nil
}

func (s *rowSink) Process(_ int, b *batch.Batch) error {
	defer b.Release()
	if s.encoder == nil {
		return nil
	}
	for i := range b.Len() {
		if deadletter.IsSink(s.ctx.Operator) && s.test.errors.closedBy(b, b.Row(i)) {
			continue
		}
		s.line = s.encoder.Append(s.line[:0], b.Columns, b.Row(i))
		s.row.Line, s.row.Retracts = s.line, batch.TakesBack(b.Kind(b.Row(i)))
		s.test.options.Emit(s.row)
	}
	return nil
}
