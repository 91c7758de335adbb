package changejson

import (
	"fmt"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/format"
	"github.com/weirstream/weir/platform/record/format/json"
)

// Encoder writes one changelog record per row. It is not safe for concurrent use.
type Encoder struct {
	rows   *json.Encoder
	around [4][2]string // by kind: the text before and after the row
}

// frames are what the formats write around a row.
var frames = map[string][4][2]string{
	"debezium-json": {
		batch.Insert: {`{"before":null,"after":`, `,"op":"c"}`}, batch.UpdateBefore: {`{"before":`, `,"after":null,"op":"d"}`},
		batch.UpdateAfter: {`{"before":null,"after":`, `,"op":"c"}`}, batch.Delete: {`{"before":`, `,"after":null,"op":"d"}`},
	},
	"changelog-json": {
		batch.Insert: {`{"data":`, `,"op":"+I"}`}, batch.UpdateBefore: {`{"data":`, `,"op":"-U"}`},
		batch.UpdateAfter: {`{"data":`, `,"op":"+U"}`}, batch.Delete: {`{"data":`, `,"op":"-D"}`},
	},
}

// NewEncoder returns an encoder of a format.
func NewEncoder(name string, rows *schema.Schema) (*Encoder, error) {
	f, ok := frames[name]
	if !ok {
		return nil, fmt.Errorf("format %s is read-only: use debezium-json or changelog-json for sinks", name)
	}
	return &Encoder{rows: json.NewEncoder(rows), around: f}, nil
}

// With applies the format options, and returns e.
func (e *Encoder) With(o format.Options) *Encoder {
	e.rows.With(o)
	return e
}

// Append implements format.Encoder.
func (e *Encoder) Append(dst []byte, cols []frame.Column, row int) []byte {
	return e.AppendChange(dst, cols, row, batch.Insert)
}

// AppendChange implements format.ChangeEncoder.
func (e *Encoder) AppendChange(dst []byte, cols []frame.Column, row int, kind batch.Kind) []byte {
	f := &e.around[kind]
	return append(e.rows.Append(append(dst, f[0]...), cols, row), f[1]...)
}
