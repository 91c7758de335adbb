package local

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync"
	"sync/atomic"

	connectors "github.com/weirstream/weir/platform/connectors/all"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/sink"
	"github.com/weirstream/weir/platform/engine/operator/source"
	"github.com/weirstream/weir/platform/engine/operator/support/deadletter"
	"github.com/weirstream/weir/platform/plan/planner"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/element"
	"github.com/weirstream/weir/platform/record/format"
	formats "github.com/weirstream/weir/platform/record/format/all"
	"github.com/weirstream/weir/platform/record/format/textfile"
	"github.com/weirstream/weir/platform/record/rowdecoder"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

const rowsPerBatch = 1024

// decoder turns records of one source into rows.
type decoder struct {
	config  source.Config
	text    connectors.Text
	rows    *rowdecoder.Decoder
	record  format.Record // at hand
	builder *batch.Builder
	column  int // of event times; -1: none
	dead    *deadletter.Writer
	source  string
	clock   func() int64
	latest  int64
	lines   int64 // that a test has given

	rejected uint64
}

// next numbers the lines of a test.
func (d *decoder) next() int64 {
	d.lines++
	return d.lines
}

func newDecoder(ctx *operator.Context) (*decoder, error) {
	d := &decoder{column: -1, latest: batch.NoTime, source: ctx.Operator, clock: ctx.Clock}
	if err := json.Unmarshal(ctx.Config, &d.config); err != nil {
		return nil, err
	}
	var err error
	if d.text, err = connectors.SourceText(d.config.Connector, d.config.Options); err != nil {
		return nil, err
	}
	rows := ctx.Outputs[source.Rows]
	d.builder = batch.NewBuilder(rows)
	if err := d.follow(d.text.Options); err != nil {
		return nil, err
	}
	if d.config.EventTime != "" {
		d.column = rows.Index(d.config.EventTime)
	}
	if d.config.DeadLetters {
		d.dead = deadletter.NewWriter(ctx.Identity, source.DeadLetters, ctx.Output)
	}
	return d, nil
}

// follow makes the decoder by what is known of the records, which are in UTF-8.
func (d *decoder) follow(said format.Options) error {
	said.Encoding = ""
	if formats.TellsChanges(d.text.Format) {
		said.Key = connector.KeyColumns(d.text.Key, d.builder.Schema())
	}
	records, err := formats.NewDecoder(d.text.Format, d.builder.Schema(), said)
	if err != nil {
		return err
	}
	switch {
	case d.source == planner.MessagesID:
		records = &messageLines{}
	case d.ingress():
		records = recordLines{records, d.clock}
	}
	d.rows = rowdecoder.New(d.builder, records, rowdecoder.Config{})
	return nil
}

// ingress tells whether the source's records go to functions as they are.
func (d *decoder) ingress() bool { return strings.HasPrefix(d.source, planner.IngressID("")) }

// named goes by the name of a file that stands in for a topic, whose format may be the
// other one.
func (d *decoder) named(r io.Reader) error {
	file, ok := r.(interface{ Name() string })
	if !ok || d.config.Connector == connectors.File || d.source == planner.MessagesID || d.ingress() {
		return nil
	}
	said := textfile.FormatOf(file.Name())
	if said == d.text.Format || said != "csv" && said != "json" || d.text.Format == "raw" || formats.TellsChanges(d.text.Format) {
		return nil
	}
	d.text.Format = said
	return d.follow(d.text.Options)
}

// add decodes a record; one that cannot be decoded goes where the pipeline says.
func (d *decoder) add(r textfile.Record, headers map[string][]byte) error {
	err := r.Err
	if err == nil {
		d.record = format.Record{Value: r.Value, TimeMicros: format.NoTime, Headers: headers}
		err = d.rows.Decode(&d.record, connector.Offset{Sequence: uint64(r.Number)})
	}
	if err == nil || format.Blank(err) {
		return nil
	}
	if d.dead == nil || errors.Is(err, errLine) || format.Fatal(err) {
		return fmt.Errorf("line %d of source %s: %w", r.Number, d.source, err)
	}
	d.rejected++
	return d.dead.Raw(err.Error(), deadletter.Record{Topic: d.source, Sequence: uint64(r.Number), Value: r.Value, TimeMicros: batch.NoTime})
}

// finish gives the rows as a batch with event times; nil if there are none.
func (d *decoder) finish() *batch.Batch {
	if d.builder.Len() == 0 {
		return nil
	}
	b := d.builder.Finish(d.source, 0)
	if d.column >= 0 {
		copy(b.Times, b.Columns[d.column].Int64s())
		for _, t := range b.Times {
			d.latest = max(d.latest, t)
		}
	} else {
		b.Times = nil
	}
	return b
}

// watermark is what the rows so far promise.
func (d *decoder) watermark() element.Watermark {
	if d.latest == batch.NoTime {
		return element.Watermark{Time: element.MinTime}
	}
	return element.Watermark{Time: d.latest - d.config.LatenessMs*1000 - 1}
}

// lineSource is the operator that reads a source's records in a bounded run.
type lineSource struct {
	open    func(source string) (io.ReadCloser, error)
	read    *atomic.Uint64
	ctx     *operator.Context
	decoder *decoder
	closer  io.Closer
	text    *textfile.Reader
	next    func() (*batch.Batch, error) // returns nil at the end of the input
	begun   bool
	atEOF   bool
	done    bool

	declared *element.Watermark // by the last @watermark line
	emitted  int64              // the last watermark
}

var _ operator.Source = (*lineSource)(nil)

func (s *lineSource) Open(ctx *operator.Context) (err error) {
	s.ctx, s.emitted = ctx, element.MinTime
	if s.decoder, err = newDecoder(ctx); err != nil {
		return err
	}
	if ctx.Task > 0 { // a file is one split
		s.done = true
		return nil
	}
	r, err := s.open(ctx.Operator)
	if err != nil {
		return err
	}
	s.closer = r
	if err := s.decoder.named(r); err != nil {
		return err
	}
	o := s.decoder.text.File()
	o.Schema = ctx.Outputs[source.Rows]
	if s.text, err = textfile.New(r, o); err != nil {
		return err
	}
	s.next, err = source.PairUpdates(&s.decoder.config, o.Schema, s.readBatch)
	return err
}

// Poll reads a batch of records.
func (s *lineSource) Poll() (bool, error) {
	if s.done {
		return false, nil
	}
	if err := s.begin(); err != nil {
		return false, fmt.Errorf("cannot read source %s: %w", s.ctx.Operator, err)
	}
	b, err := s.next()
	if s.done = b == nil; s.done {
		return false, err
	}
	if err := s.ctx.Output.Emit(source.Rows, b); err != nil {
		return false, err
	}
	return true, s.advance()
}

func (*lineSource) InTransaction() bool { return false }
func (*lineSource) CanSleep() bool      { return false }

func (s *lineSource) readBatch() (*batch.Batch, error) {
	for !s.atEOF && s.decoder.builder.Len() < rowsPerBatch {
		r, err := s.text.Next()
		if s.atEOF = errors.Is(err, io.EOF); s.atEOF {
			break
		}
		if err != nil {
			return nil, fmt.Errorf("cannot read source %s: %w", s.ctx.Operator, err)
		}
		if s.directive(&r) {
			if s.decoder.builder.Len() > 0 {
				break // Poll emits the watermark after these rows
			}
			if err := s.advance(); err != nil {
				return nil, err
			}
			continue
		}
		s.read.Add(1)
		if err := s.decoder.add(r, nil); err != nil {
			return nil, err
		}
	}
	s.ctx.Meter.RecordsIn.Add(uint64(s.decoder.builder.Len()))
	s.ctx.Meter.DeadLetters.Store(s.decoder.rejected)
	return s.decoder.finish(), nil
}

// begin reads what stands before the first record.
func (s *lineSource) begin() error {
	if s.begun {
		return nil
	}
	if err := s.text.Begin(); err != nil {
		return err
	}
	s.begun = true
	return s.decoder.follow(s.text.Said())
}

func (s *lineSource) Done() bool                             { return s.done }
func (s *lineSource) Process(int, *batch.Batch) error        { return nil }
func (s *lineSource) Watermark(int, element.Watermark) error { return nil }
func (s *lineSource) Timers(int64) error                     { return nil }
func (s *lineSource) EndOfInput(int) error                   { return nil }
func (s *lineSource) Barrier(element.Barrier) (operator.Snapshot, error) {
	return operator.Snapshot{}, nil
}

func (s *lineSource) Close() error {
	if s.closer == nil {
		return nil
	}
	return s.closer.Close()
}

// lineSink is the operator that writes a sink's rows as lines.
type lineSink struct {
	write   func(operator string, line []byte) error
	mu      *sync.Mutex // one writer at a time over all tasks
	written *atomic.Uint64
	begun   map[string]bool // sinks whose header is written, guarded by mu; nil: no headers
	errors  *openErrors     // of all tasks, guarded by mu
	ctx     *operator.Context
	encoder format.Encoder
	changes format.ChangeEncoder // the encoder, where its records say what a row does; else nil
	newest  *batch.LastPerKey    // nil: every row is written
	line    []byte
}

func (s *lineSink) Open(ctx *operator.Context) error {
	s.ctx = ctx
	var c sink.Config
	if err := json.Unmarshal(ctx.Config, &c); err != nil {
		return err
	}
	switch ctx.Operator {
	case planner.CommittedID:
		return nil // a copy of what answersSink gives
	case planner.RepliesID:
		s.encoder = answerLines{}
		return nil
	}
	text := connectors.Text{Format: "json"}
	if c.Connector != "" {
		var err error
		if text, err = connectors.SinkText(c.Connector, c.Options); err != nil {
			return err
		}
	}
	var err error
	if s.encoder, err = formats.NewEncoder(text.Format, ctx.Inputs[0], text.Options); err != nil {
		return err
	}
	s.changes, _ = s.encoder.(format.ChangeEncoder)
	if c.Mode == connector.Upsert {
		if s.newest, err = batch.NewLastPerKey(ctx.Inputs[0], c.Key); err != nil {
			return err
		}
	}
	names, ok := s.encoder.(interface{ AppendHeader([]byte) []byte })
	if s.begun == nil || !ok || text.Header != textfile.WithHeader {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.begun[ctx.Operator] {
		return nil // another task was first
	}
	s.begun[ctx.Operator] = true
	return s.write(ctx.Operator, names.AppendHeader(nil))
}

func (s *lineSink) Process(_ int, b *batch.Batch) error {
	if s.newest != nil {
		var err error
		if b, err = s.newest.Of(b, func(why string, _ *batch.Batch, _ int) error { return errors.New(why) }); err != nil {
			return err
		}
	}
	defer b.Release()
	if s.encoder == nil {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	letters := deadletter.IsSink(s.ctx.Operator)
	for i := range b.Len() {
		row := b.Row(i)
		if letters && s.errors.closedBy(b, row) {
			continue
		}
		switch kind := b.Kind(row); {
		case s.changes != nil:
			s.line = s.changes.AppendChange(s.line[:0], b.Columns, row, kind)
		case s.newest != nil && batch.TakesBack(kind):
			s.line = s.line[:0] // a record without a value
		default:
			s.line = s.encoder.Append(s.line[:0], b.Columns, row)
		}
		if err := s.write(s.ctx.Operator, s.line); err != nil {
			return err
		}
	}
	s.written.Add(uint64(b.Len()))
	return nil
}

func (s *lineSink) Watermark(int, element.Watermark) error { return nil }
func (s *lineSink) Timers(int64) error                     { return nil }
func (s *lineSink) EndOfInput(int) error                   { return nil }
func (s *lineSink) Close() error                           { return nil }
func (s *lineSink) Barrier(element.Barrier) (operator.Snapshot, error) {
	return operator.Snapshot{}, nil
}

// sinkOf finds a sink's operator in a graph and what it reads from.
func sinkOf(g *jobgraph.Graph, id string) (from string, output int) {
	for s := range g.Stages {
		for i := range g.Stages[s].Operators {
			op := &g.Stages[s].Operators[i]
			if op.ID != id || len(op.Upstream) == 0 {
				continue
			}
			up := op.Upstream[0]
			if up.Operator >= 0 {
				return g.Stages[s].Operators[up.Operator].ID, up.Output
			}
			for _, e := range g.Edges {
				if e.To == g.Stages[s].ID && e.Input == up.Output {
					return g.Stages[e.From].Operators[e.Operator].ID, e.Output
				}
			}
		}
	}
	return "", 0
}
