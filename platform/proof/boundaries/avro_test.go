package boundaries

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"testing"

	"github.com/twmb/avro"
	"github.com/twmb/avro/ocf"

	"github.com/weirstream/weir/platform/proof/boundaries/sample"
	"github.com/weirstream/weir/platform/proof/metamorphic/model"
	"github.com/weirstream/weir/platform/record/format"
	formats "github.com/weirstream/weir/platform/record/format/all"
)

func schemaText(s any) string { return string(must(json.Marshal(s))) }

func avroCodec(name string) newCodec {
	return func(g sample.Generator, tb *table, weirWrites bool) codec {
		framed := formats.IsFramed(name)
		a := (&avroGenerator{Generator: g, evolves: framed && !weirWrites}).record("c", tb.outside, tb.nullable)
		if formats.TellsChanges(name) {
			a = debeziumEnvelope(g, tb, a)
		}
		c, header, wire := codec{format: name, options: format.Options{Schema: schemaText(a.reader)}}, "", must(avro.Parse(schemaText(a.wire)))
		if framed {
			header, c.options.SchemaID, c.options.Schemas = confluentHeader(schemaID), schemaID, registry{ID: schemaID, Kind: "AVRO", Text: schemaText(a.writer)}
		}
		c.encode = func(row model.Row) []byte { return must(wire.AppendEncode([]byte(header), a.datum(row))) }
		c.decode = avroDecoder(tb, header, c.options.Schema)
		return c
	}
}

func avroDecoder(tb *table, header, schema string) func([]byte) ([]model.Row, error) {
	s := must(avro.Parse(schema))
	return func(data []byte) ([]model.Row, error) {
		var datum any
		if rest, err := s.Decode(bytes.TrimPrefix(data, []byte(header)), &datum); err != nil || len(rest) > 0 {
			return nil, errors.Join(fmt.Errorf("%d bytes remain", len(rest)), err)
		}
		return []model.Row{fromAvroRecord("c", tb.outside, datum)}, nil
	}
}

// derivedAvroCodec decodes with the schema that Weir derives from the columns.
func derivedAvroCodec(_ sample.Generator, tb *table, _ bool) codec {
	_, schema, err := formats.ToRegister("avro", tb.schema(), format.Options{})
	return codec{format: "avro", decode: avroDecoder(tb, "", must(schema, err))}
}

func avroEnvelope(row any) any {
	return object{"type": "record", "name": "Envelope", "fields": []object{
		{"name": "before", "type": []any{"null", row}}, {"name": "after", "type": []any{"null", row.(object)["name"]}}, {"name": "op", "type": "string"},
	}}
}

func debeziumEnvelope(g sample.Generator, tb *table, row avroType) avroType {
	return avroType{avroEnvelope(row.reader), avroEnvelope(row.writer), avroEnvelope(row.wire), func(v model.Value) any {
		// The placeholder of times is in the unit of the schema, which is random.
		values, isTime := v.(model.Row), func(t model.Type) bool { return t.Is(model.Time, model.Timestamp) }
		if placeholder := toastPlaceholder(tb.outside[1]); placeholder != nil && values[1] != nil && !sample.AnyType(tb.outside[1], isTime) && g.OneIn(2) {
			return object{"before": row.datum(v), "after": row.datum(model.Row{values[0], placeholder}), "op": "u"}
		}
		return object{"before": nil, "after": row.datum(v), "op": "c"}
	}}
}

func readAvroFile(t *testing.T, g sample.Generator, tb *table) outcome {
	a := (&avroGenerator{Generator: g, evolves: true}).record("c", tb.outside, tb.nullable)
	var file bytes.Buffer
	compression := sample.Pick[ocf.Codec](g, ocf.DeflateCodec(1), ocf.SnappyCodec())
	wire := must(avro.Parse(schemaText(a.wire)))
	w := must(ocf.NewWriter(&file, must(avro.Parse(schemaText(a.writer))), ocf.WithCodec(compression), ocf.WithBlockCount(1+g.IntN(500))))
	for _, row := range tb.rows {
		must(w.Write(must(wire.AppendEncode(nil, a.datum(row)))))
	}
	noError(t, w.Close())
	return readFile(t, g, tb, codec{format: "avro", options: format.Options{Schema: schemaText(a.reader)}}, file.Bytes())
}

func writeAvroFile(t *testing.T, _ sample.Generator, tb *table) outcome {
	dir := t.TempDir()
	out := endpoint{kind: "file", options: options{"path": dir + "/", "format": "avro"}}.append(t, tb.schema(), tb.rows)
	for _, file := range readFiles(dir) {
		for r := must(ocf.NewReader(bytes.NewReader(file))); ; {
			var datum any
			err := r.Decode(&datum)
			if errors.Is(err, io.EOF) {
				break
			}
			out.rows = append(out.rows, fromAvroRecord("c", tb.outside, must(datum, err)))
		}
	}
	return out
}
