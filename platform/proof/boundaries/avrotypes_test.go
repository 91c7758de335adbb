package boundaries

import (
	"fmt"
	"slices"
	"time"

	"github.com/weirstream/weir/platform/proof/boundaries/sample"
	"github.com/weirstream/weir/platform/proof/metamorphic/model"
)

// avroType is a random Avro type for a column, in three versions.
type avroType struct {
	// reader is given to Weir as an option. writer is in the registry or the file; its fields can have other names and
	// another order. wire has the same encoding as writer, but its maps are arrays of entries, so that a key can repeat.
	reader, writer, wire any
	datum                func(model.Value) any // of the type wire
}

type avroGenerator struct {
	sample.Generator
	evolves bool // the writer's types differ from the reader's
	names   int
}

func (g *avroGenerator) name() string {
	g.names++
	return fmt.Sprint("T", g.names)
}

func (g *avroGenerator) column(t model.Type, nullable bool) avroType {
	a := g.required(t, nullable)
	if !nullable {
		return a
	}
	nullFirst, widened := g.OneIn(2), g.evolves && !t.Is(model.Boolean) && g.OneIn(2)
	union := func(branch any, widened bool) any {
		branches := []any{branch, "null"}
		if widened {
			branches = append(branches, "boolean")
		}
		if nullFirst {
			slices.Reverse(branches)
		}
		return branches
	}
	return avroType{union(a.reader, false), union(a.writer, widened), union(a.wire, widened), func(v model.Value) any {
		if v == nil {
			return nil
		}
		return a.datum(v)
	}}
}

func (g *avroGenerator) required(t model.Type, nullable bool) avroType {
	array := func(items any) any { return object{"type": "array", "items": items} }
	switch t.Kind {
	case model.Struct:
		return g.record("f", t.Fields, nullable)
	case model.Array:
		e := g.column(t.Fields[0], nullable)
		return avroType{array(e.reader), array(e.writer), array(e.wire), func(v model.Value) any {
			return mapSlice(v.(model.Row), func(_ int, item model.Value) any { return e.datum(item) })
		}}
	case model.Map, model.Multiset:
		e := g.column(t.MapValue(), nullable && t.Is(model.Map))
		entry := object{"type": "record", "name": g.name(), "fields": []object{{"name": "key", "type": "string"}, {"name": "value", "type": e.wire}}}
		return avroType{object{"type": "map", "values": e.reader}, object{"type": "map", "values": e.writer}, array(entry), func(v model.Value) any {
			return mapSlice(withRepeatedKey(g.Generator, v.(model.Entries)), func(_ int, entry model.Row) any { return object{"key": entry[0], "value": e.datum(entry[1])} })
		}}
	}
	s := g.scalar(t)
	return avroType{s, s, s, func(v model.Value) any { return avroScalar(t, v) }}
}

func (g *avroGenerator) record(prefix string, types []model.Type, nullable bool) avroType {
	var reader, writer, wire []object
	var names []string
	var fields []avroType
	for i, t := range types {
		name := fmt.Sprint(prefix, i)
		f, written := g.column(t, nullable && name != "c0"), name
		if g.evolves && g.OneIn(2) {
			written = "former_" + name
		}
		reader = append(reader, object{"name": name, "type": f.reader, "aliases": []string{"former_" + name}})
		writer, wire = append(writer, object{"name": written, "type": f.writer}), append(wire, object{"name": written, "type": f.wire})
		names, fields = append(names, written), append(fields, f)
	}
	unusedType := g.Type(sample.Pick(g.Generator, model.Array, model.Double, model.String, model.Decimal))
	unused, unusedValues := g.column(unusedType, false), g.Values(unusedType, false)
	if g.evolves {
		writer, wire = append(writer, object{"name": "unused", "type": unused.writer}), append(wire, object{"name": "unused", "type": unused.wire})
		g.Shuffle(len(writer), func(i, j int) { writer[i], writer[j], wire[i], wire[j] = writer[j], writer[i], wire[j], wire[i] })
	}
	name := g.name()
	record := func(fields []object) any { return object{"type": "record", "name": name, "fields": fields} }
	return avroType{record(reader), record(writer), record(wire), func(v model.Value) any {
		datum := object{"unused": unused.datum(sample.Pick(g.Generator, unusedValues...))}
		for i, field := range v.(model.Row) {
			datum[names[i]] = fields[i].datum(field)
		}
		return datum
	}}
}

var avroPrimitives = map[model.Kind]string{model.Boolean: "boolean", model.BigInt: "long", model.Float: "float", model.Double: "double", model.Bytes: "bytes"}

func (g *avroGenerator) scalar(t model.Type) any {
	primitive, unit := "long", "micros"
	if t.Precision <= 3 && g.OneIn(2) {
		primitive, unit = "int", "millis"
	}
	switch {
	case avroPrimitives[t.Kind] != "":
		return avroPrimitives[t.Kind]
	case sample.IsText(t):
		return "string"
	case t.Is(model.Decimal):
		s := object{"type": "bytes", "logicalType": "decimal", "precision": t.Precision, "scale": t.Scale}
		if g.OneIn(2) {
			s["type"], s["name"], s["size"] = "fixed", g.name(), t.Precision/2+1
		}
		return s
	case t.Is(model.Date):
		return object{"type": "int", "logicalType": "date"}
	case t.Is(model.Time):
		return object{"type": primitive, "logicalType": "time-" + unit}
	case t.Is(model.Timestamp):
		return object{"type": "long", "logicalType": "local-timestamp-" + unit}
	case t.Is(model.TimestampLTZ):
		return object{"type": "long", "logicalType": "timestamp-" + unit}
	}
	return sample.Pick(g.Generator, "int", "long")
}

func avroScalar(t model.Type, v model.Value) any {
	switch t.Kind {
	case model.Bytes:
		return bytesOf(v)
	case model.Float:
		return float32(v.(float64))
	case model.Date:
		return time.UnixMicro(v.(int64) * sample.MicrosPerDay).UTC()
	case model.Time:
		return time.Duration(v.(int64) * 1000)
	case model.Timestamp, model.TimestampLTZ:
		return time.UnixMicro(v.(int64)).UTC()
	}
	return v
}

func fromAvroRecord(prefix string, types []model.Type, datum any) model.Row {
	return mapSlice(types, func(i int, t model.Type) model.Value { return fromAvro(t, datum.(object)[fmt.Sprint(prefix, i)]) })
}

func fromAvro(t model.Type, datum any) model.Value {
	switch d := datum.(type) {
	case int32:
		return int64(d)
	case time.Duration:
		return d.Microseconds()
	case float32:
		return float64(d)
	case []byte:
		return model.Binary(d)
	case time.Time:
		if t.Is(model.Date) {
			return d.UnixMicro() / sample.MicrosPerDay
		}
		return d.UnixMicro()
	case []any:
		return model.Row(mapSlice(d, func(_ int, item any) model.Value { return fromAvro(t.Fields[0], item) }))
	case object:
		if t.Is(model.Struct) {
			return fromAvroRecord("f", t.Fields, d)
		}
		entries := model.Entries{}
		for key, item := range d {
			entries = append(entries, model.Row{key, fromAvro(t.MapValue(), item)})
		}
		return entries
	}
	return datum
}
