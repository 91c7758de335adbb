package mirrortarget

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/connectors/shared/mirror"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/format/json"
	"github.com/weirstream/weir/platform/record/format/rowkey"
)

// Topics writes records to one topic per table. Create and Append can return a *TableError.
type Topics interface {
	// Create creates a table's topic unless it exists, and returns an ID that a later topic with the same name does not have.
	// If requireEmpty is set and the topic has records, it returns UnknownRows.
	Create(ctx context.Context, table string, requireEmpty bool) (id string, err error)
	// Append is like connector.Writer.Write for rows of schema.Raw.
	Append(ctx context.Context, table, id string, records *batch.Batch) error

	connector.Buffer
	Prepare(ctx context.Context, checkpoint uint64) (connector.Transaction, error)
	Recycle(connector.Transaction)
	Close() error
}

// TopicDeleted returns the error for a topic that no longer has the ID that Create returned.
func TopicDeleted(topic string) error {
	return &TableError{fmt.Errorf("topic %s was deleted or replaced; resync the table to write its rows again", topic)}
}

// recordWriter encodes the changes of a mirror as keyed JSON records and tombstones.
type recordWriter struct {
	Topics
	ctx      context.Context
	tables   *Tables
	decoder  mirror.Decoder
	encoders map[string]*recordEncoder
	records  *batch.Builder
	rejected Rejections
	text     []byte
}

type recordEncoder struct {
	table  *mirror.Table
	keys   *rowkey.Encoder
	values *json.Encoder
}

// NewRecordWriter returns a writer of events. ctx must last as long as the writer.
func NewRecordWriter(ctx context.Context, tables *Tables, to Topics) connector.Writer {
	return &recordWriter{Topics: to, ctx: ctx, tables: tables, encoders: map[string]*recordEncoder{}, records: batch.NewBuilder(schema.Raw())}
}

func (w *recordWriter) Write(b *batch.Batch) error {
	w.rejected.Reset()
	if err := w.decoder.Each(b, w.apply); err != nil {
		return err
	}
	return w.rejected.Err()
}

func (w *recordWriter) apply(e mirror.Event) (err error) {
	name := e.Table.Name
	s := w.tables.get(name)
	switch {
	case e.Action == mirror.Mark:
		// Records are published only after a checkpoint has stored the ID, so without one they are not this mirror's.
		var id string
		if id, err = w.Create(w.ctx, name, s.ID == ""); err == nil && id != s.ID && s.Expired > 0 {
			_, err = w.Create(w.ctx, name, true) // it can be a copy that lacks an expired delete
		}
		if err == nil {
			s.ID = id
		}
		w.tables.Resume(name, s.ID)
		connector.ReportProgress(w.ctx)
	case e.Action == mirror.Expire:
		w.tables.Expire(e)
	case e.Action == mirror.Drop:
		w.tables.Resume(name, s.ID)
	case e.Action == mirror.Change && s.Stale == "":
		err = w.change(e, s.ID)
	}
	if errors.As(err, new(*TableError)) {
		w.tables.Stop(name, s.ID, err)
		return nil
	}
	return err
}

func (w *recordWriter) change(e mirror.Event, id string) error {
	encoder := w.encoders[e.Table.Name]
	if encoder == nil || encoder.table != e.Table {
		keys, err := rowkey.NewEncoder(e.Rows.Schema, e.Table.Key, rowkey.Auto)
		if err != nil {
			return &TableError{err}
		}
		encoder = &recordEncoder{e.Table, keys, json.NewEncoder(e.Rows.Schema).KeepNonFinite()}
		w.encoders[e.Table.Name] = encoder
	}
	records := w.encode(encoder, e.Rows)
	defer records.Release()
	err := w.Append(w.ctx, e.Table.Name, id, records)
	if refused, ok := errors.AsType[*connector.Refused](err); ok {
		w.rejected.Add(e.Table.Name, e.Rows, refused.Rows)
		return nil
	}
	return err
}

func (w *recordWriter) encode(e *recordEncoder, rows *batch.Batch) *batch.Batch {
	key, value, ts, headers := w.records.Column(0), w.records.Column(1), w.records.Column(2), w.records.Column(3)
	now := time.Now().UnixMicro()
	e.keys.Load(rows.Columns)
	for row := range rows.Len() {
		w.text, _ = e.keys.Append(w.text[:0], row) // key columns are not nullable
		if key.AppendBytes(w.text); e.keys.Ambiguous(w.text) {
			headers.AppendMap()
			headers.AppendEntry()
			headers.MapKey().AppendString(rowkey.FormHeader)
			headers.MapValue().AppendString(string(rowkey.Raw))
		} else {
			headers.AppendNull()
		}
		if batch.TakesBack(rows.Kind(row)) {
			value.AppendNull()
		} else {
			w.text = e.values.Append(w.text[:0], rows.Columns, row)
			value.AppendBytes(w.text)
		}
		ts.AppendInt64(now)
		w.records.EndRow(now)
	}
	return w.records.Finish("", 0)
}

func (w *recordWriter) Prepare(ctx context.Context, checkpoint uint64) (connector.Transaction, error) {
	clear(w.encoders) // each refers to its last batch
	return w.Topics.Prepare(ctx, checkpoint)
}

func (*recordWriter) Flush(context.Context) error { return nil }

func (w *recordWriter) State() []byte { return w.tables.Save() }

func (w *recordWriter) Restore(state []byte) error { return w.tables.Load(state) }

func (w *recordWriter) Close() error {
	w.rejected.Reset()
	return w.Topics.Close()
}
