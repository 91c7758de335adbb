package local

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/weirstream/weir/abi/schema"
	connectors "github.com/weirstream/weir/platform/connectors/all"
	"github.com/weirstream/weir/platform/connectors/viewsource"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/source"
	"github.com/weirstream/weir/platform/engine/runtime"
	"github.com/weirstream/weir/platform/plan/lineage"
	"github.com/weirstream/weir/platform/plan/planner"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/element"
	"github.com/weirstream/weir/platform/record/format"
	formats "github.com/weirstream/weir/platform/record/format/all"
	"github.com/weirstream/weir/platform/record/format/textfile"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// testSource replaces a source of an application. It takes rows as JSON objects, whatever the source's format is.
type testSource struct {
	*decoder
	pipeline *test
	from     channel // zero for an external system
	mode     connector.Mode
	current  *rowSet  // the rows of a changelog
	changes  []change // see applicationRun.pending
	mark     int64
}

func (s *testSource) isChangelog() bool { return s.mode != connector.Append }

// channelOf returns the topic or view of a source or sink.
func channelOf(op *jobgraph.Operator) channel {
	c := lineage.ConnectorOf(op)
	if c.Kind != connectors.Topic && c.Kind != viewsource.Name {
		return channel{}
	}
	name, _ := c.Options[c.Kind].(string) // the option is named like the connector
	return channel{path.Base(name), c.Kind == viewsource.Name}
}

func (r *applicationRun) openSources(t *test) error {
	names := map[string]string{planner.MessagesID: t.file.Name.Value}
	for _, in := range t.inputs() {
		names[in.id] = in.name
	}
	for _, op := range t.graph.Operators() {
		if op.Kind != source.Kind {
			continue
		}
		s, err := newTestSource(t, op)
		if err != nil {
			return fmt.Errorf("source %s: %w", op.ID, err)
		}
		r.sources[t] = append(r.sources[t], s)
		name := names[op.ID]
		if s.from == (channel{}) {
			r.inputs[name] = append(r.inputs[name], s)
			continue
		}
		r.readers[s.from] = append(r.readers[s.from], s)
		for alias, sources := range r.inputs { // every table of a topic receives its rows
			if sources[0].from == s.from {
				r.inputs[alias] = r.readers[s.from]
			}
		}
		if !s.from.isView {
			r.inputs[name], r.inputs[s.from.name] = r.readers[s.from], r.readers[s.from]
		}
	}
	return nil
}

func newTestSource(t *test, op *jobgraph.Operator) (_ *testSource, err error) {
	s := &testSource{pipeline: t, from: channelOf(op), mark: element.MinTime}
	outputs, err := runtime.Schemas(op.Outputs)
	if err == nil && s.from.isView {
		outputs[source.Rows], err = viewsource.Table(outputs[source.Rows]) // see forwarder
	}
	if err != nil {
		return nil, err
	}
	if s.decoder, err = newDecoder(&operator.Context{
		Identity: operator.Identity{Pipeline: t.file.Name.Value, Operator: op.ID, Parallelism: 1},
		Config:   op.Config, Outputs: outputs, Output: t.direct.Source(op.ID), Clock: func() int64 { return t.clock.UnixMicro() },
	}); err != nil {
		return nil, err
	}
	kind, err := connectors.Source(s.config.Connector)
	if err != nil {
		return nil, err
	}
	values, err := kind.Spec.Read(s.config.Options)
	if err != nil {
		return nil, err
	}
	traits, err := kind.About(values, s.builder.Schema())
	if err != nil {
		return nil, err
	}
	key := connector.KeyColumns(s.text.Key, s.builder.Schema())
	if s.mode, s.current = traits.Mode, newRowSet(slices.Concat(key, s.config.VersionKey)); s.from.isView {
		s.current = newRowSet(nil) // a view reports its own retractions
	}
	switch s.text.Key = ""; {
	case s.isChangelog():
		s.text.Format = "changelog-json"
	case s.text.Format != "raw":
		s.text.Format = "json"
	}
	return s, s.follow(format.Options{})
}

// records returns the pending changes in the format of the decoder.
func (s *testSource) records() (records []string) {
	changes := s.changes
	if s.changes = nil; s.from.isView {
		changes = netChanges(changes) // a reader sees only committed states
	}
	for _, c := range changes {
		if !s.isChangelog() {
			if !c.retracts {
				records = append(records, c.row)
			}
			continue
		}
		effects := s.current.apply(c)
		for _, e := range effects {
			op := e.sign() + "U"
			if len(effects) == 1 && e.retracts {
				op = "-D"
			} else if len(effects) == 1 {
				op = "+I"
			}
			if op != "-U" || s.mode != connector.Upsert {
				records = append(records, fmt.Sprintf(`{"op":%q,"data":%s}`, op, e.row))
			}
		}
	}
	return records
}

// emit passes the pending changes to the pipeline. Each record of an append-only source can advance the watermark.
func (s *testSource) emit() error {
	if s.isChangelog() {
		return s.emitRecords(s.records()...)
	}
	for _, record := range s.records() {
		if err := s.emitRecords(record); err != nil {
			return err
		}
	}
	return nil
}

func (s *testSource) emitRecords(records ...string) error {
	for _, record := range records {
		if err := s.add(textfile.Record{Value: []byte(record), Number: s.next()}, nil); err != nil {
			return err
		}
	}
	unread := s.finish()
	next, err := source.PairUpdates(&s.config, s.builder.Schema(), func() (b *batch.Batch, _ error) {
		b, unread = unread, nil
		return b, nil
	})
	for err == nil {
		var b *batch.Batch
		if b, err = next(); b == nil {
			break
		}
		err = s.emitBatch(b, records)
	}
	return err
}

func (s *testSource) emitBatch(b *batch.Batch, records []string) (err error) {
	mark := s.watermark().Time
	if d := s.config.Declared; d != nil {
		if mark, err = d.AssignTimes(b, s.clock()); err != nil {
			b.Release()
			return s.add(textfile.Record{Value: []byte(strings.Join(records, "\n")), Number: s.lines, Err: err}, nil)
		}
	} else if s.column < 0 { // the time at which the record was stored
		times := b.MakeTimes()
		for i := range times {
			times[i] = s.clock()
		}
	}
	if err := s.pipeline.direct.Emit(s.source, source.Rows, b); err != nil {
		return err
	}
	return s.advance(mark)
}

// passTime advances the watermark at the end of a step. The time is zero if the step sets none.
func (s *testSource) passTime(to time.Time) error {
	if s.config.Declared.UsesClock() {
		return s.advance(s.clock() - 1)
	}
	if to.IsZero() {
		return nil
	}
	return s.advance(to.UnixMicro())
}

func (s *testSource) advance(mark int64) error {
	if mark <= s.mark {
		return nil
	}
	s.mark = mark
	return s.pipeline.direct.Watermark(s.source, element.Watermark{Time: mark})
}

// forwarder replaces the mirror of a view, because a testSource emits the view's changes themselves.
type forwarder struct{ operator.Stateless }

func (f *forwarder) Open(ctx *operator.Context) error {
	f.Output = ctx.Output
	return nil
}

func (f *forwarder) Process(_ int, b *batch.Batch) error { return f.Output.Emit(0, b) }

// testLookup answers a lookup join from the rows that a test has inserted.
type testLookup struct {
	table  *rowSet
	key    []string
	schema *schema.Schema
}

// openLookup names a lookup table after the last of the options that locate it.
func (r *applicationRun) openLookup(_ context.Context, kind string, options json.RawMessage, key []string, rows *schema.Schema) (connector.Lookup, error) {
	spec, name := connectors.LookupSpec(kind), kind
	values, err := spec.Read(options)
	if err != nil {
		return nil, err
	}
	for _, f := range spec.Fields {
		if f.Role == connector.RoleLocation && f.Type == connector.Text && f.Public {
			name = cmp.Or(values.Text(f.Name), name)
		}
	}
	if name = name[strings.LastIndexAny(name, "./")+1:]; r.lookups[name] == nil {
		r.lookups[name] = newRowSet(nil)
	}
	return &testLookup{r.lookups[name], key, rows}, nil
}

func (l *testLookup) Find(_ context.Context, keys *batch.Batch) (_ *batch.Batch, of []int32, _ error) {
	encoder, err := formats.NewEncoder("json", keys.Schema, format.Options{})
	if err != nil {
		return nil, nil, err
	}
	decoder, err := formats.NewDecoder("json", l.schema, format.Options{})
	if err != nil {
		return nil, nil, err
	}
	names, found := make([]string, keys.Schema.Len()), batch.NewBuilder(l.schema)
	for i, f := range keys.Schema.Fields {
		names[i] = f.Name
	}
	for i := range keys.Len() {
		wanted := valuesOf(string(encoder.Append(nil, keys.Columns, keys.Row(i))), names)
		for _, row := range l.table.rows() {
			if !slices.Equal(valuesOf(row, l.key), wanted) {
				continue
			}
			if err := decoder.Decode(found, &format.Record{Value: []byte(row), TimeMicros: format.NoTime}); err != nil {
				return nil, nil, fmt.Errorf("%w: invalid row %s: %w", connector.ErrPermanent, row, err)
			}
			found.EndRow(batch.NoTime)
			of = append(of, int32(i))
		}
	}
	if len(of) == 0 {
		return nil, nil, nil
	}
	return found.Finish("", 0), of, nil
}

func (*testLookup) Close() error { return nil }
