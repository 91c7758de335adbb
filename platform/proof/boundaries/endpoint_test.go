package boundaries

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math"
	"sync/atomic"
	"testing"
	"time"

	"github.com/weirstream/weir/abi/schema"
	connectors "github.com/weirstream/weir/platform/connectors/all"
	"github.com/weirstream/weir/platform/proof/boundaries/sample"
	"github.com/weirstream/weir/platform/proof/metamorphic/model"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
)

// timeout is how long a test waits for rows. It expires only if they are lost.
const timeout = 2 * time.Minute

var names atomic.Int64

// uniqueName returns a name for a table, a topic or a pipeline.
func uniqueName() string { return fmt.Sprint("b", names.Add(1)) }

// options are those of a WITH clause.
type options map[string]string

// endpoint is Weir's side of a connector. Options that apply only to another direction are ignored.
type endpoint struct {
	kind    string
	options options
	env     connectors.Environment
	// restarts makes a source continue from its position with a new reader after each fetch.
	restarts bool
}

// with returns a copy with more options.
func (e endpoint) with(more options) endpoint {
	e.options = maps.Clone(e.options)
	maps.Copy(e.options, more)
	return e
}

func (e endpoint) optionsFor(spec connector.Spec) json.RawMessage {
	given := maps.Clone(e.options)
	maps.DeleteFunc(given, func(name, value string) bool { return value == "" || !spec.Has(name) })
	return must(json.Marshal(spec.Options(given)))
}

func (e endpoint) append(t *testing.T, s *schema.Schema, rows []model.Row) outcome {
	return e.write(t, s, batch.Insert, rows)
}

func (e endpoint) write(t *testing.T, s *schema.Schema, kind batch.Kind, rows []model.Row) outcome {
	return e.apply(t, s, sample.Changes(kind, rows))
}

// apply commits changes in one transaction, and returns the rejections.
func (e endpoint) apply(t *testing.T, s *schema.Schema, changes []sample.Change) (out outcome) {
	sinkKind := must(connectors.Sink(e.kind))
	given := e.optionsFor(sinkKind.Spec)
	traits, err := sinkKind.About(must(sinkKind.Spec.Read(given)), s)
	if err != nil {
		return outcome{err: err}
	}
	plan := connector.SinkPlan{Guarantee: traits.Guarantees[0], Key: connector.KeyColumns(e.options["key"], s)}
	if len(plan.Key) > 0 {
		plan.Mode = connector.Upsert
	}
	sink, err := connectors.OpenSink(t.Context(), e.env, e.kind, given, s, plan)
	if err != nil {
		return outcome{err: err}
	}
	defer sink.Close()
	w, err := sink.Open(t.Context(), connector.WriterID{Pipeline: uniqueName(), Sink: "sink", Born: time.Now().UnixMicro()})
	if err != nil {
		return outcome{err: err}
	}
	defer w.Close()
	b := sample.Batch(s, changes)
	defer b.Release()
	out.note(w.Write(b))
	if plan.Guarantee == connector.AtLeastOnce {
		out.note(w.Flush(t.Context()))
	} else {
		out.commit(t.Context(), sink, w)
	}
	return out
}

func (out *outcome) commit(ctx context.Context, sink connector.Sink, w connector.Writer) {
	if finish := connector.WriterHooksOf(w).Finish; finish != nil {
		finish()
	}
	txn, err := w.Prepare(ctx, 1)
	if out.note(err); out.err == nil && out.note(sink.Publish(ctx, txn)) {
		txn.Doubt = connector.AssumePublished
		out.note(sink.Publish(ctx, txn))
	}
}

// note records an error of a sink, and reports whether it consists of rejected rows.
func (out *outcome) note(err error) bool {
	refused, ok := errors.AsType[*connector.Refused](err)
	if !ok {
		out.err = errors.Join(out.err, err)
		return false
	}
	for _, row := range refused.Rows {
		out.rejected = append(out.rejected, row.Why.Error())
	}
	return true
}

// stream is an open source.
type stream struct {
	source   connector.Source
	splits   []connector.Split
	readers  []connector.Reader
	restarts bool
	warnings chan string
}

func (e endpoint) open(t *testing.T, s *schema.Schema) (*stream, error) {
	given, owner := e.optionsFor(must(connectors.SourceSpec(e.kind))), connector.Owner(uniqueName(), "source")
	st := &stream{restarts: e.restarts, warnings: make(chan string, maxRecords)}
	source, err := connectors.OpenSource(connector.WithWarningListener(t.Context(), func(w string) { st.warnings <- w }), e.env, e.kind, given, s)
	if err != nil {
		return nil, err
	}
	if own := connector.SourceHooksOf(source).Own; own != nil {
		own(owner)
	}
	st.source = source
	st.splits, err = source.Splits(t.Context())
	for i := 0; i < len(st.splits) && err == nil; i++ {
		var r connector.Reader
		if r, err = source.Open(t.Context(), st.splits[i], nil); err == nil {
			st.readers = append(st.readers, r)
		}
	}
	t.Cleanup(func() {
		for _, r := range st.readers {
			r.Close()
		}
		source.Close()
		connectors.Forget(context.Background(), e.env, e.kind, given, owner)
	})
	return st, err
}

// untilEnd makes read continue to the end of a bounded source.
const untilEnd = math.MaxInt

// read returns the next n rows and dead letters, not counting retractions. With n = 0, it waits until the source is drained.
func (st *stream) read(t *testing.T, n int) outcome {
	return st.readUntil(t, func(out outcome, drained bool) bool {
		return len(out.rows)+len(out.rejected) >= n && (n > 0 || drained)
	})
}

func (st *stream) readUntil(t *testing.T, done func(out outcome, drained bool) bool) (out outcome) {
	ctx, cancel := context.WithTimeout(t.Context(), timeout)
	defer cancel()
	for i := range st.readers {
		for drained := false; !done(out, drained); {
			fetch, err := st.readers[i].Next(ctx)
			if connector.AtEnd(err) {
				break
			} else if err != nil {
				out.err = fmt.Errorf("after %d rows: %w", len(out.rows), err)
				return out
			}
			out.add(fetch.Batch)
			for _, rejected := range fetch.Rejected {
				out.rejected = append(out.rejected, rejected.Reason)
			}
			if fetch.Warning != "" {
				out.warnings = append(out.warnings, fetch.Warning)
			}
			if drained = fetch.Drained; st.restarts && (fetch.Batch != nil || len(fetch.Rejected) > 0) {
				st.restart(t, i, fetch.After)
			}
		}
	}
	for len(st.warnings) > 0 {
		out.warnings = append(out.warnings, <-st.warnings)
	}
	return out
}

func (st *stream) restart(t *testing.T, i int, at connector.Position) {
	if keep := connector.ReaderHooksOf(st.readers[i]).Keep; keep != nil {
		at = must(keep(at))
	}
	st.readers[i].Close()
	st.readers[i] = must(st.source.Open(t.Context(), st.splits[i], at))
}

// describe returns the inferred columns, and the endpoint with the inferred options.
func (e endpoint) describe(t *testing.T) (endpoint, *schema.Schema) {
	d, err := connectors.Describe(t.Context(), e.env, "default", e.kind, e.optionsFor(must(connectors.SourceSpec(e.kind))))
	if err != nil {
		t.Fatalf("infer the columns of %v: %v", e.options, err)
	}
	return e.with(d.Options), d.Columns
}

func (e endpoint) read(t *testing.T, s *schema.Schema, n int) outcome {
	st, err := e.open(t, s)
	if err != nil {
		return outcome{err: err}
	}
	return st.read(t, n)
}

// lookUp finds the rows that have the same value in a column as the given rows. It also returns the index of the given row
// for each of them.
func (e endpoint) lookUp(t *testing.T, s *schema.Schema, column int, rows []model.Row) (out outcome, of []int32) {
	key := s.Fields[column]
	given := e.with(options{"key": key.Name})
	if !must(connectors.Find(e.kind)).Lookup.ByKey {
		given = e
	}
	lookup, err := connectors.OpenLookup(t.Context(), e.env, e.kind, given.optionsFor(must(connectors.Find(e.kind)).Lookup.Spec), []string{key.Name}, s)
	if err != nil {
		return outcome{err: err}, nil
	}
	defer lookup.Close()
	keys := sample.Batch(must(schema.New(key)), sample.Changes(batch.Insert, pick(rows, column)))
	defer keys.Release()
	found, of, err := lookup.Find(t.Context(), keys)
	if unanswered, ok := errors.AsType[*connector.Unanswered](err); ok {
		out.rejected, err = mapSlice(unanswered.Keys, func(int, int32) string { return unanswered.Error() }), nil
	}
	out.add(found)
	out.err = err
	return out, of
}
