package boundaries

import (
	"encoding/base64"
	"encoding/json"
	"math/big"

	"github.com/weirstream/weir/platform/proof/boundaries/sample"
	"github.com/weirstream/weir/platform/proof/metamorphic/model"
)

type object = map[string]any

// debeziumCodec writes Debezium's default encodings with their Kafka Connect schema. Some events are updates that leave a
// TOASTed value unchanged.
func debeziumCodec(g sample.Generator, tb *table, weirWrites bool) codec {
	c := envelopeCodec("debezium-json")(g, tb, weirWrites)
	c.encode = func(row model.Row) []byte {
		payload := object{"op": sample.Pick(g, "c", "r"), "after": connectRow(g, "c", tb.outside, row)}
		if placeholder := toastPlaceholder(tb.outside[1]); placeholder != nil && row[1] != nil && g.OneIn(2) {
			payload = object{"op": "u", "before": payload["after"], "after": connectRow(g, "c", tb.outside, model.Row{row[0], placeholder})}
		}
		return withConnectSchema(tb.outside, payload)
	}
	return c
}

func withConnectSchema(types []model.Type, payload object) []byte {
	before, after := connectRowSchema("c", types), connectRowSchema("c", types)
	before["field"], after["field"] = "before", "after"
	return must(json.Marshal(object{"schema": object{"fields": []object{before, after}}, "payload": payload}))
}

// toastPlaceholder returns the value that Debezium sends for an unchanged value of a type, or nil if there is none.
func toastPlaceholder(t model.Type) model.Value {
	const placeholder = "__debezium_unavailable_value"
	switch {
	case sample.IsText(t):
		return placeholder
	case t.Is(model.Bytes):
		return model.Binary(placeholder)
	case t.Is(model.Map) && sample.IsText(t.Fields[0]) && sample.IsText(t.Fields[1]):
		return model.Entries{{placeholder, placeholder}}
	case !t.Is(model.Array):
		return nil
	case sample.IsText(t.Fields[0]), t.Fields[0].Is(model.Bytes):
		return model.Row{toastPlaceholder(t.Fields[0])}
	case t.Fields[0].Bits() > 0, t.Fields[0].Is(model.Date, model.Time, model.Timestamp):
		return model.Row(mapSlice([]byte(placeholder), func(_ int, b byte) model.Value { return int64(b) }))
	case t.Fields[0].Is(model.Float, model.Double):
		return model.Row(mapSlice([]byte(placeholder), func(_ int, b byte) model.Value { return float64(b) }))
	}
	return nil
}

var connectNames = map[model.Kind]string{
	model.Date: "io.debezium.time.Date", model.Time: "io.debezium.time.MicroTime", model.Timestamp: "io.debezium.time.MicroTimestamp",
	model.TimestampLTZ: "io.debezium.time.ZonedTimestamp", model.Decimal: "org.apache.kafka.connect.data.Decimal",
}

func connectSchema(t model.Type) object {
	switch t.Kind {
	case model.Struct:
		return connectRowSchema("f", t.Fields)
	case model.Array:
		return object{"items": connectSchema(t.Fields[0])}
	}
	return object{"name": connectNames[t.Kind], "parameters": object{"scale": model.Text(int64(t.Scale))}}
}

func connectRowSchema(prefix string, types []model.Type) object {
	return object{"fields": mapSlice(types, func(i int, t model.Type) object {
		s := connectSchema(t)
		s["field"] = prefix + model.Text(int64(i))
		return s
	})}
}

func connectRow(g sample.Generator, prefix string, types []model.Type, row model.Row) object {
	members := object{}
	for i, v := range row {
		members[prefix+model.Text(int64(i))] = connectValue(g, types[i], v)
	}
	return members
}

func connectValue(g sample.Generator, t model.Type, v model.Value) any {
	switch {
	case v == nil, t.Is(model.Date, model.Time, model.Timestamp):
		return v
	case t.Is(model.Struct):
		return connectRow(g, "f", t.Fields, v.(model.Row))
	case t.Is(model.Array):
		return mapSlice(v.(model.Row), func(_ int, item model.Value) any { return connectValue(g, t.Fields[0], item) })
	case t.Is(model.Decimal):
		n := sample.Unscaled(t, v.(*big.Rat))
		size := n.BitLen()/8 + 1
		twosComplement := new(big.Int).Mod(n, new(big.Int).Lsh(big.NewInt(1), uint(8*size))).FillBytes(make([]byte, size))
		return base64.StdEncoding.EncodeToString(twosComplement)
	}
	return json.RawMessage(jsonWriter{Generator: g, plain: true}.value(t, v))
}
