package mirrorsink

import (
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/connectors/shared/mirror"
	"github.com/weirstream/weir/platform/connectors/shared/rowbuffer"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/format/json"
)

// rejections is the schema of rejected rows. It distinguishes equal rows of different tables.
var rejections = schema.MustParse("table:utf8,deleted:bool,row:utf8")

// asRejections converts rows of a table to the schema rejections.
func asRejections(table string, b *batch.Batch) *batch.Batch {
	out, encoder := batch.NewBuilder(rejections), json.NewEncoder(b.Schema).KeepNonFinite()
	var text []byte
	for i := range b.Len() {
		text = encoder.Append(text[:0], b.Columns, b.Row(i))
		out.Column(0).AppendBytes([]byte(table))
		out.Column(1).AppendBool(batch.TakesBack(b.Kind(b.Row(i))))
		out.Column(2).AppendBytes(text)
		out.EndRow(b.Time(b.Row(i)))
	}
	return out.Finish("", 0)
}

// OmitRows implements connector.SinkHooks.OmitRows. An omitted row is still protected from a sweep.
func (*Sink) OmitRows(chunks [][]byte, omit func(*batch.Batch, int) bool) (kept [][]byte, _ error) {
	var decoder mirror.Decoder
	for i := range chunks {
		out := mirror.NewEncoder()
		if err := eachEvent(&decoder, chunks[i:i+1], func(e mirror.Event) error { return appendWithout(out, e, omit) }); err != nil {
			return nil, err
		}
		b := out.Finish("", 0)
		kept = append(kept, rowbuffer.Append(nil, b))
		b.Release()
	}
	return kept, nil
}

func appendWithout(out *mirror.Encoder, e mirror.Event, omit func(*batch.Batch, int) bool) error {
	if e.Action != mirror.Change {
		return out.Append(e, 0)
	}
	converted, rows := asRejections(e.Table.Name, e.Rows), map[mirror.Action][]int32{}
	defer converted.Release()
	for row := range converted.Len() {
		action := mirror.Change
		if omit(converted, row) {
			action = mirror.Keep
		}
		rows[action] = append(rows[action], int32(row))
	}
	for action, some := range rows {
		b := selection(e.Rows, some)
		err := out.Append(mirror.Event{Action: action, Table: e.Table, Rows: b}, 0)
		if b.Release(); err != nil {
			return err
		}
	}
	return nil
}
