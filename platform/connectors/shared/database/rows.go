package database

import (
	"errors"
	"fmt"
	"slices"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/format/json"
)

// Decoder parses a database's text representation of values into a column. It is not safe for concurrent use.
type Decoder interface {
	// Append parses a value; nil is NULL. After an error the caller cancels the row.
	Append(to *frame.ColumnBuilder, text []byte) error
}

// RowReader builds rows from the text of their values.
type RowReader struct {
	*batch.Builder
	Origin  string    // how dead letters name the table
	Columns []Decoder // one per column of the schema
	Key     []int     // columns
}

// NewRowReader returns a RowReader to which the caller adds the decoders.
func NewRowReader(origin string, rows *schema.Schema, key []string) *RowReader {
	r := &RowReader{Builder: batch.NewBuilder(rows), Origin: origin}
	for _, name := range key {
		r.Key = append(r.Key, rows.Index(name))
	}
	return r
}

// Row appends the columns of a row, which the caller then ends. After an error nothing has been appended.
func (r *RowReader) Row(values [][]byte) error {
	for i, d := range r.Columns {
		if err := d.Append(r.Column(i), values[i]); err != nil {
			return r.cancel(i, err)
		}
	}
	return nil
}

// Gone appends a deleted row, which has only its key.
func (r *RowReader) Gone(values [][]byte) error {
	for i, d := range r.Columns {
		if !slices.Contains(r.Key, i) {
			r.Column(i).AppendNull()
			continue
		}
		if err := d.Append(r.Column(i), values[i]); err != nil {
			return r.cancel(i, err)
		}
	}
	return nil
}

// Outdated appends the delete that replaces an undecodable change, and reports whether it has. After such an update, the
// previous row of the key must not remain.
func (r *RowReader) Outdated(kind batch.Kind, values [][]byte) bool {
	hasKey := len(r.Key) > 0 && !slices.ContainsFunc(r.Key, func(at int) bool { return values[at] == nil })
	return kind == batch.UpdateAfter && hasKey && r.Gone(values) == nil
}

// Deleted appends the row of a delete from a log, which has all columns if the table has no key.
func (r *RowReader) Deleted(values [][]byte) error {
	if len(r.Key) == 0 {
		return r.Row(values)
	}
	return r.Gone(values)
}

// Truncated appends the columns of a row of kind batch.Truncate, which the caller then ends.
func (r *RowReader) Truncated() {
	for i := range r.Columns {
		r.Column(i).AppendNull()
	}
}

func (r *RowReader) cancel(column int, err error) error {
	r.Cancel()
	return fmt.Errorf("column %s: %w", r.Schema().Fields[column].Name, err)
}

// Full reports whether a fetch has reached its limits.
func (r *RowReader) Full(f *connector.Fetch) bool {
	return r.Len() >= connector.MaxBatchRows || len(f.Rejected) >= connector.MaxBatchRows || f.Bytes >= connector.MaxBatchBytes
}

// Reject returns the dead letter for a row that cannot be decoded.
func (r *RowReader) Reject(values [][]byte, at uint64, place string, why error) connector.Rejected {
	var text []byte
	for i := range r.Columns {
		text = append(json.AppendString(append(text, "{,"[min(i, 1)]), []byte(r.Schema().Fields[i].Name)), ':')
		if values[i] == nil {
			text = append(text, "null"...)
		} else {
			text = json.AppendString(text, values[i])
		}
	}
	return connector.Rejected{Record: connector.Raw{Value: append(text, '}'), TimeMicros: batch.NoTime, Topic: r.Origin, Sequence: at}, Reason: why.Error(), Position: place,
		Fatal: errors.Is(why, errWidened)}
}

// LastKey is a copy of a row's key in a reused buffer.
type LastKey [][]byte

// Note copies the values at the given indexes, or all values if key is nil.
func (k *LastKey) Note(values [][]byte, key []int) {
	n := len(key)
	if key == nil {
		n = len(values)
	}
	for len(*k) < n {
		*k = append(*k, nil)
	}
	for i := range n {
		at := i
		if key != nil {
			at = key[i]
		}
		(*k)[i] = append((*k)[i][:0], values[at]...)
	}
}

// Texts returns the values as strings.
func (k LastKey) Texts() []string {
	out := make([]string, len(k))
	for i, v := range k {
		out[i] = string(v)
	}
	return out
}

// Every returns the physical indexes of a batch's selected rows.
func Every(b *batch.Batch) []int32 {
	rows := make([]int32, b.Len())
	for i := range rows {
		rows[i] = int32(b.Row(i))
	}
	return rows
}
