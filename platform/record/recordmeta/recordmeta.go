// Package recordmeta provides the metadata columns of topic records, for both JetStream and Kafka.
package recordmeta

import (
	"bytes"
	"fmt"
	"unicode/utf8"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/schema"
)

// Column is the kind of a metadata column. Metadata columns follow all other columns.
type Column string

// The supported metadata columns.
const (
	Key       Column = "key"
	Timestamp Column = "timestamp"
	Headers   Column = "headers"
	Topic     Column = "topic"
	Partition Column = "partition"
	Offset    Column = "offset"
)

// Check returns an error if a column cannot hold the metadata.
func (m Column) Check(t *schema.Type) error {
	want, ok := "", false
	switch m {
	case Key:
		want, ok = "BYTES or STRING", t.Kind.VarLen()
	case Timestamp:
		want, ok = "TIMESTAMP_LTZ(3)", t.Kind == schema.Timestamp || t.Kind == schema.DateTime
	case Headers:
		want, ok = "MAP<STRING, BYTES>", t.Kind == schema.Map && t.Key.Kind == schema.Utf8 && t.Elem.Kind == schema.Binary
	case Topic:
		want, ok = "STRING", t.Kind == schema.Utf8
	case Partition:
		want, ok = "INT", t.Kind == schema.Int32 || t.Kind == schema.Int64
	case Offset:
		want, ok = "BIGINT", t.Kind == schema.Int64
	default:
		return fmt.Errorf("unknown metadata key %q; the available keys are %s, %s, %s, %s, %s and %s", m, Key, Timestamp, Headers, Topic, Partition, Offset)
	}
	if !ok {
		return fmt.Errorf("metadata %s has type %s, but the column has type %s", m, want, t)
	}
	return nil
}

// Record is the metadata of one record.
type Record struct {
	Key        []byte
	TimeMicros int64
	Headers    map[string][]byte
	Topic      string
	Partition  int32
	Offset     int64
}

// Append appends the metadata to a column, once for each row of the record.
func (m Column) Append(to *frame.ColumnBuilder, r *Record, rows int) {
	for range rows {
		switch m {
		case Key, Subject:
			appendKey(to, r.Key)
		case Timestamp:
			to.AppendInt64(r.TimeMicros)
		case Headers:
			appendHeaders(to, r.Headers)
		case Topic:
			to.AppendString(r.Topic)
		case Partition:
			to.AppendInt(int64(r.Partition))
		case Offset, Sequence:
			to.AppendInt64(r.Offset)
		default:
			appendKey(to, token(r.Key, m.tokenNumber()))
		}
	}
}

func appendKey(to *frame.ColumnBuilder, key []byte) {
	switch {
	case key == nil && to.Type().Nullable:
		to.AppendNull()
		return
	case to.Type().Kind == schema.Utf8 && !utf8.Valid(key):
		key = bytes.ToValidUTF8(key, []byte("\uFFFD"))
	}
	to.AppendBytes(key)
}

func appendHeaders(to *frame.ColumnBuilder, headers map[string][]byte) {
	if len(headers) == 0 && to.Type().Nullable {
		to.AppendNull()
		return
	}
	to.AppendMap()
	for name, value := range headers {
		to.AppendEntry()
		to.MapKey().AppendString(name)
		to.MapValue().AppendBytes(value)
	}
}
