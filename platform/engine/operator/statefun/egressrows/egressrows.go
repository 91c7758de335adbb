// Package egressrows is the operator that decodes the JSON records of an egress, so that other operators can read them.
package egressrows

import (
	"encoding/json"
	"fmt"

	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/support/deadletter"
	"github.com/weirstream/weir/platform/engine/operator/support/native"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/format"
	jsonformat "github.com/weirstream/weir/platform/record/format/json"
)

// Kind identifies the operator in job graphs.
const Kind = "egress_rows"

// The columns of the input, which is schema.Raw.
const (
	rawKey = iota
	rawValue
)

// Config is the operator's configuration in a job graph.
type Config struct {
	// DeadLetters sends invalid records to output 1. Otherwise they fail the job.
	DeadLetters bool `json:"dead_letters,omitempty"`
}

// Operator decodes records into the columns of its output.
type Operator struct {
	operator.Stateless
	ctx     *operator.Context
	decoder *jsonformat.Decoder
	rows    *batch.Builder
	dead    *deadletter.Writer // nil without dead letters
}

// New returns the operator.
func New() *Operator { return &Operator{} }

// Open creates the decoder.
func (o *Operator) Open(ctx *operator.Context) (err error) {
	var c Config
	if err := json.Unmarshal(ctx.Config, &c); err != nil {
		return fmt.Errorf("read configuration: %w", err)
	}
	o.ctx, o.Output, o.rows = ctx, ctx.Output, batch.NewBuilder(ctx.Outputs[0])
	if c.DeadLetters {
		o.dead = deadletter.NewWriter(ctx.Identity, 1, ctx.Output)
	}
	o.decoder, err = jsonformat.NewDecoder(ctx.Outputs[0], format.Options{})
	return err
}

// Process decodes a batch of records.
func (o *Operator) Process(_ int, b *batch.Batch) error {
	defer b.Release()
	for i := range b.Len() {
		row := b.Row(i)
		record := format.Record{Value: b.Columns[rawValue].BytesAt(row), TimeMicros: b.Time(row)}
		err := o.decoder.Decode(o.rows, &record)
		if err == nil {
			o.rows.EndRow(record.TimeMicros)
			continue
		}
		if o.dead == nil {
			return &native.RowError{Text: fmt.Sprintf("cannot decode a record of an egress: %v; to skip such records, set `errors: dead_letter`", err)}
		}
		o.ctx.Meter.DeadLetters.Add(1)
		letter := deadletter.Record{Value: record.Value, TimeMicros: record.TimeMicros}
		if keys := &b.Columns[rawKey]; !keys.Null(row) {
			letter.Key = keys.BytesAt(row)
		}
		if err := o.dead.Raw(err.Error(), letter); err != nil {
			return err
		}
	}
	return operator.Flush(o.Output, o.rows)
}
