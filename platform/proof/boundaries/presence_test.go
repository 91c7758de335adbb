package boundaries

import (
	"fmt"
	"slices"
	"testing"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/proof/boundaries/sample"
	"github.com/weirstream/weir/platform/proof/metamorphic/model"
	"github.com/weirstream/weir/platform/record/batch"
)

// protobufPresence checks that strict_presence rejects exactly the rows that the Protobuf library would read differently.
func protobufPresence(open func(*testing.T) transport) func(*testing.T, sample.Generator) {
	return func(t *testing.T, g sample.Generator) {
		tb := denseTable(g, "write protobuf/implicit", 1+g.IntN(3), 30)
		for _, row := range tb.rows {
			if g.OneIn(2) {
				row[1+g.IntN(len(row)-1)] = nil
			}
		}
		tr, c := open(t), protobufCodec("protobuf")(g, tb, true)
		lenient := c.decodeAll(t, must(encodeRecords(c.format, c.options, tb.schema(), tb.rows)))
		want := slices.DeleteFunc(lenient, func(row model.Row) bool { return model.Text(row) != model.Text(tb.rows[row[0].(int64)]) })
		out := tr.using(c).with(options{"strict_presence": "true"}).append(t, tb.schema(), tb.rows)
		if out.err == nil {
			out.rows = c.decodeAll(t, tr.get(len(tb.rows)-len(out.rejected)))
		}
		out.expect(t, c.options.Schema, want, len(tb.rows)-len(want))
	}
}

// zeros are the values that formats encode in the fewest bytes.
var zeros = map[model.Kind]model.Value{model.BigInt: int64(0), model.Double: 0.0, model.Boolean: false, model.String: ""}

// emptyRecords writes and reads rows of zeros, whose records can have no bytes. Such a record is not a tombstone.
func emptyRecords(open func(*testing.T) transport) func(*testing.T, sample.Generator) {
	return func(t *testing.T, g sample.Generator) {
		value := model.Of(sample.Pick(g, model.BigInt, model.Double, model.Boolean, model.String))
		tb := &table{weir: []model.Type{bigint, value}, outside: []model.Type{bigint, value}}
		for _, id := range shuffled(g, int64(0), 1, 2)[:1+g.IntN(3)] {
			tb.rows = append(tb.rows, model.Row{id, sample.Pick(g, zeros[value.Kind], zeros[value.Kind], g.Values(value, false)[0])})
		}
		e := open(t).using(sample.Pick(g, protobufCodec("protobuf"), protobufCodec("protobuf"), jsonCodec)(g, tb, true))
		changes, key := sample.Changes(batch.Insert, tb.rows), []int(nil)
		if !g.OneIn(4) {
			e, key = e.with(options{"key": "c0", "key_format": "json", "value_fields": sample.Pick(g, "", "EXCEPT_KEY")}), []int{0}
			changes, tb.rows = append(changes, sample.Change{Kind: batch.Delete, Row: tb.rows[0]}), tb.rows[1:]
		}
		e.apply(t, tb.schema(), changes).expect(t, e.options, nil, 0)
		out := must(e.with(options{"bounded": "true"}).open(t, tb.schema())).read(t, untilEnd)
		if !slices.EqualFunc(changes, out.changes, func(a, b sample.Change) bool { return batch.TakesBack(a.Kind) == batch.TakesBack(b.Kind) }) {
			t.Errorf("%v: the changes %v were read as %v", e.options, changes, out.changes)
		}
		out.materialize(key...).expect(t, fmt.Sprint(e.options, changes), tb.rows, 0)
	}
}

// emptyDeletes reads an empty, non-null value of another producer. It is a delete unless empty_as_row is set.
func emptyDeletes(open func(*testing.T) transport) func(*testing.T, sample.Generator) {
	return func(t *testing.T, g sample.Generator) {
		text := model.Of(model.String)
		tr, tb := open(t), &table{weir: []model.Type{bigint, text}}
		producer := tr.with(options{"format": "raw", "key": "key"})
		producer.append(t, schema.MustParse("key:utf8,value:utf8"), []model.Row{{"0", ""}}).expect(t, producer.options, nil, 0)
		for _, asRow := range []string{"", "true"} {
			e := tr.with(options{"key": "c0", "bounded": "true", "empty_as_row": asRow, "value_fields": sample.Pick(g, "", "EXCEPT_KEY")})
			e = e.with(options{"format": "protobuf", "schema": `syntax = "proto3"; message Row { int64 c0 = 1; string c1 = 2; }`})
			out := must(e.open(t, tb.schema())).read(t, untilEnd)
			if len(out.changes) != 1 || batch.TakesBack(out.changes[0].Kind) != (asRow == "") {
				t.Errorf("%v: an empty value was read as %v, %q, %v", e.options, out.changes, out.rejected, out.err)
			}
		}
	}
}
