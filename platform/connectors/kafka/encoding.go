package kafka

import (
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/format"
	rawformat "github.com/weirstream/weir/platform/record/format/raw"
	"github.com/weirstream/weir/platform/record/format/rowkey"
	"github.com/weirstream/weir/platform/record/sqltype"
)

// encoding converts rows to records.
type encoding struct {
	cfg     SinkConfig
	topics  *topics
	own     *traits              // of the sink's own topic; nil if it has none
	keys    *rowkey.Encoder      // nil if there are no keys, or if a column maps directly to the record key
	encoder format.Encoder       // nil if the columns map directly to the parts of a record
	changes format.ChangeEncoder // the encoder if it writes change kinds, otherwise nil
	// The column index of each part of a record, or -1.
	key, value, time, headers int

	keyText, valueText []byte
	record             kgo.Record
	names              map[string]string // the topic names that records specify
}

func newEncoding(cfg SinkConfig, all *topics, own *traits) (*encoding, error) {
	e := &encoding{cfg: cfg, topics: all, own: own, key: -1, value: -1, time: -1, headers: -1, names: map[string]string{}}
	if cfg.NewKey != nil {
		e.keys = cfg.NewKey()
	}
	if cfg.NewEncoder != nil {
		e.encoder, e.valueText = cfg.NewEncoder(), []byte{} // an empty value must not be nil, which is a tombstone
		e.changes, _ = e.encoder.(format.ChangeEncoder)
	} else {
		raw := schema.Raw()
		for i, f := range cfg.Schema.Fields {
			at := rawformat.PartOf(cfg.Schema, i)
			if at < 0 {
				return nil, fmt.Errorf("%w: the raw format has no column %q; its columns are %s", connector.ErrPermanent, f.Name, raw)
			}
			if want := raw.Fields[at].Type; f.Type.Kind != want.Kind && !(f.Type.Kind.VarLen() && want.Kind.VarLen()) {
				return nil, fmt.Errorf("%w: column %q has type %s, expected %s", connector.ErrPermanent, f.Name, sqltype.NameOf(f.Type), sqltype.NameOf(want))
			}
			*[]*int{&e.key, &e.value, &e.time, &e.headers}[at] = i
		}
		if e.value < 0 {
			return nil, fmt.Errorf("%w: the raw format requires a column named value, but the columns are %s", connector.ErrPermanent, cfg.Schema)
		}
	}
	if cfg.TopicHeader != "" && e.headers < 0 {
		return nil, fmt.Errorf("%w: topic_header requires a column named headers", connector.ErrPermanent)
	}
	if own != nil && own.keyed && e.keys == nil && e.key < 0 {
		return nil, fmt.Errorf("%w: the topic is compacted and requires a key in every record; set the key option to a column name", connector.ErrPermanent)
	}
	return e, nil
}

// renew updates the traits of the sink's own topic, which may have been refreshed.
func (e *encoding) renew() {
	if e.own == nil {
		return
	}
	if f, ok := e.topics.last(e.cfg.Topic); ok && f.traits != nil {
		e.own = f.traits
	}
}

// make converts a row to a record, or returns the reason why it cannot. The record's bytes are valid until the next call.
func (e *encoding) make(b *batch.Batch, row int, now time.Time) (*kgo.Record, error) {
	r := &e.record
	r.Topic, r.Key, r.Value, r.Timestamp, r.Headers = "", e.keyOf(b, row), nil, now, r.Headers[:0]
	if r.Key == nil && (e.cfg.Mode == connector.Upsert || e.cfg.Changelog && e.keys != nil) {
		return nil, errors.New("a key column is null")
	}
	if e.keys != nil && r.Key != nil {
		if err := e.keys.Check(row); err != nil {
			return nil, fmt.Errorf("invalid key: %w", err)
		}
	}
	if e.keys != nil && e.keys.Ambiguous(r.Key) {
		r.Headers = append(r.Headers, kgo.RecordHeader{Key: rowkey.FormHeader, Value: []byte(rowkey.Raw)})
	}
	if e.changes != nil {
		e.valueText = e.changes.AppendChange(e.valueText[:0], b.Columns, row, b.Kind(row))
		r.Value = e.valueText
		return r, nil
	}
	if batch.TakesBack(b.Kind(row)) {
		return r, nil // a tombstone: the key's row was deleted
	}
	if e.encoder != nil {
		if err := format.Check(e.encoder, b.Columns, row); err != nil {
			return r, err
		}
		e.valueText = e.encoder.Append(e.valueText[:0], b.Columns, row)
		r.Value = e.valueText
		if len(r.Value) == 0 && r.Key != nil && e.cfg.MarkEmpty {
			r.Headers = append(r.Headers, kgo.RecordHeader{Key: rowkey.EmptyHeader, Value: []byte(rowkey.EmptyRow)})
		}
		return r, nil
	}
	r.Value = bytesAt(&b.Columns[e.value], row)
	if e.time >= 0 && !b.Columns[e.time].Null(row) {
		r.Timestamp = time.UnixMicro(b.Columns[e.time].IntAt(row))
	}
	if e.headers >= 0 {
		e.appendHeaders(r, &b.Columns[e.headers], row)
	}
	if r.Timestamp.UnixMilli() < 0 {
		return nil, errors.New("the record's timestamp is before 1970")
	}
	return r, nil
}

// place returns the traits of a record's topic. why is set if the record itself is invalid.
func (e *encoding) place(r *kgo.Record) (t *traits, why, err error) {
	if t = e.own; r.Topic != "" {
		t, why, err = e.topics.named(e.topics.client.alive, r.Topic)
	} else if t == nil {
		why = fmt.Errorf("the record is missing the %s header, which specifies the target topic", e.cfg.TopicHeader)
	}
	if why == nil && err == nil {
		why = t.refuse(r)
	}
	return t, why, err
}

func (e *encoding) keyOf(b *batch.Batch, row int) []byte {
	switch {
	case e.keys != nil:
		key, whole := e.keys.Append(e.keyText[:0], row)
		if e.keyText = key; !whole {
			return nil
		}
		return e.keyText
	case e.key >= 0:
		return bytesAt(&b.Columns[e.key], row)
	}
	return nil
}

// bytesAt returns nil only for NULL.
func bytesAt(c *frame.Column, row int) []byte {
	if c.Null(row) {
		return nil
	}
	if v := c.BytesAt(row); v != nil {
		return v
	}
	return []byte{}
}

// appendHeaders adds the headers to a record, except for the one that names its topic.
func (e *encoding) appendHeaders(r *kgo.Record, c *frame.Column, row int) {
	if c.Null(row) {
		return
	}
	from, end := c.Span(row)
	entries := &c.Children[0]
	for i := from; i < end; i++ {
		name, value := entries.Children[0].BytesAt(i), bytesAt(&entries.Children[1], i)
		if e.cfg.TopicHeader != "" && string(name) == e.cfg.TopicHeader {
			r.Topic = e.name(value)
			continue
		}
		r.Headers = append(r.Headers, kgo.RecordHeader{Key: string(name), Value: value})
	}
}

// name returns a topic's name, or an empty string for the sink's own topic.
func (e *encoding) name(b []byte) string {
	name, ok := e.names[string(b)]
	if !ok {
		if name = string(b); name == e.cfg.Topic {
			name = ""
		}
		e.names[string(b)] = name
	}
	return name
}

// blame adds the topic's name to the reason for rejecting a record.
func (e *encoding) blame(r *kgo.Record, why error) error {
	topic := e.cfg.Topic
	if r != nil && r.Topic != "" {
		topic = r.Topic
	}
	if topic == "" {
		return fmt.Errorf("cannot write the record to Kafka: %w", why) //nolint:staticcheck // a name
	}
	return fmt.Errorf("cannot write the record to topic %s: %w", topic, why)
}

// rows passes each record of a batch to the callback. A *connector.Refused lists the rows that any broker would reject.
func (e *encoding) rows(b *batch.Batch, to func(*kgo.Record, *traits) error) error {
	now := time.Now()
	if e.keys != nil {
		e.keys.Load(b.Columns)
	}
	var refused *connector.Refused
	for i := range b.Len() {
		row := b.Row(i)
		if b.Kind(row) != batch.Insert && e.cfg.Mode != connector.Upsert && e.changes == nil {
			return fmt.Errorf("cannot write to topic %s: %w: updates and deletes require the key option", e.cfg.Topic, connector.ErrPermanent)
		}
		r, why := e.make(b, row, now)
		t := e.own
		if why == nil {
			var err error
			if t, why, err = e.place(r); err != nil {
				return err
			}
		}
		if why != nil {
			if refused == nil {
				refused = &connector.Refused{}
			}
			refused.Rows = append(refused.Rows, connector.RefusedRow{Row: row, Why: e.blame(r, why)})
			continue
		}
		if err := to(r, t); err != nil {
			return err
		}
	}
	if refused != nil {
		return refused
	}
	return nil
}
